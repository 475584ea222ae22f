// Not a module: it must run before the first paint.
document.documentElement.style.colorScheme = localStorage.getItem("theme") ?? "";

addEventListener("DOMContentLoaded", () => {
  document.getElementById("theme")?.addEventListener("click", () => {
    const { style } = document.documentElement;
    const opposite = matchMedia("(prefers-color-scheme: dark)").matches ? "light" : "dark";
    style.colorScheme = style.colorScheme === opposite ? "" : opposite;
    localStorage.setItem("theme", style.colorScheme);
  });
});
