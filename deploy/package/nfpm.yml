name: korvet
version: ${VERSION}
arch: ${ARCH}
section: net
maintainer: The korvet authors
license: Apache-2.0
description: Kafka broker on Redis Streams and Apache Iceberg
overrides:
  deb:
    depends: [passwd]
    recommends: [redis-server | valkey-server, ca-certificates]
  rpm:
    depends: [shadow-utils]
    recommends: ["(valkey or redis)", ca-certificates]
scripts:
  preinstall: deploy/package/preinstall.sh
  postinstall: deploy/package/postinstall.sh
  preremove: deploy/package/preremove.sh
  postremove: deploy/package/postremove.sh
contents:
  - {src: dist/stage/korvet, dst: /usr/bin/korvet}
  - {dst: /etc/korvet, type: dir} # rpm removes only the directories that it owns
  - {dst: /usr/share/korvet, type: dir}
  - {dst: /usr/share/doc/korvet, type: dir}
  - {src: deploy/package/korvet.service, dst: /usr/lib/systemd/system/korvet.service}
  - src: deploy/package/korvet.yml
    dst: /usr/share/korvet/korvet.yml # postinstall.sh copies it to /etc/korvet
    file_info: {group: korvet, mode: 0640}
  - dst: /etc/korvet/korvet.yml
    type: ghost # or an upgrade would delete a file that the installed package owns
    packager: rpm
    file_info: {group: korvet, mode: 0640}
  - src: deploy/package/environment
    dst: /etc/korvet/environment
    type: config|noreplace
    file_info: {group: korvet, mode: 0640}
  - dst: /var/lib/korvet
    type: dir
    file_info: {owner: korvet, group: korvet, mode: 0750}
  - {src: dist/stage/completions/korvet.bash, dst: /usr/share/bash-completion/completions/korvet}
  - {src: dist/stage/completions/korvet.fish, dst: /usr/share/fish/vendor_completions.d/korvet.fish}
  - {src: dist/stage/completions/korvet.zsh, dst: /usr/share/zsh/vendor-completions/_korvet, packager: deb}
  - {src: dist/stage/completions/korvet.zsh, dst: /usr/share/zsh/site-functions/_korvet, packager: rpm}
  - {src: LICENSE, dst: /usr/share/doc/korvet/copyright}
  - {src: dist/stage/THIRD_PARTY_LICENSES, dst: /usr/share/doc/korvet/}
  - {src: dist/stage/*.md, dst: /usr/share/doc/korvet/}
  - {src: deploy, dst: /usr/share/doc/korvet/deploy, type: tree}
  - {src: dist/stage/docs, dst: /usr/share/doc/korvet/docs, type: tree}
  - {src: examples, dst: /usr/share/doc/korvet/examples, type: tree}
