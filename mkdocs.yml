# The manual as a site: `make docs`. It loads nothing from other hosts.
site_name: Cairn manual
site_dir: dist/site
use_directory_urls: false
hooks: [Scripts/mkdocs_hooks.py]
theme:
  name: material
  font: false
  features: [search.highlight, content.code.copy]
markdown_extensions:
  - pymdownx.superfences
  - toc: {permalink: true}
validation:
  omitted_files: warn
  unrecognized_links: warn
  anchors: warn
