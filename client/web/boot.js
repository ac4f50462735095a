// Runs even if a module fails to load. The plain retry link would drop an invite's secret, which a reload keeps.

document.getElementById('retry')?.addEventListener('click', (event) => {
  event.preventDefault();
  location.reload();
});
