// The manual's navigation. Its scripts are not modules, because a page that was opened as a file cannot load any.
{
  const menu = document.querySelector(".menu");
  menu?.addEventListener("click", () => {
    menu.ariaExpanded = String(menu.ariaExpanded !== "true");
  });

  // In a narrow window the outline is above the text, which it would push out of sight.
  if (matchMedia("(max-width: 1200px)").matches) document.querySelector(".outline")?.removeAttribute("open");

  const sidebar = document.querySelector(".sidebar");
  const current = sidebar?.querySelector("[aria-current]");
  if (sidebar && current instanceof HTMLElement && current.offsetTop + current.offsetHeight > sidebar.clientHeight) {
    sidebar.scrollTop = current.offsetTop - sidebar.clientHeight / 2;
  }
}
