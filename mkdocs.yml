# The manual as a site with search. `mkdocs serve` shows it, and `mkdocs build` writes it to build/site.
# A page that is missing from `nav`, a broken link or a broken anchor fails the build.
site_name: mtps
site_description: A parameter-server trainer for multi-task recommendation models
site_dir: build/site
use_directory_urls: false
strict: true
hooks: [docs/site_hooks.py]

validation:
  omitted_files: warn
  absolute_links: warn
  unrecognized_links: warn
  anchors: warn

# The internals have an index of their own, and stay out of the menus and the search. They are built so
# that links to them work. So are the linked files outside docs/, which the hooks put below tree/.
not_in_nav: |
  /internals/
  /tree/
exclude_docs: |
  /runs/
  *.py
  *.sh
  __pycache__/

theme:
  name: material
  font: false # the site loads nothing from other hosts
  features: [navigation.tabs, navigation.sections, navigation.footer, search.highlight, content.code.copy]
extra_css: [site.css]

plugins:
  - search:
      # Splitting at dots lets `lanes` find `train.lanes`.
      separator: '[\s\-,:=\[\]()"/]+|\.(?!\d)'

markdown_extensions:
  - tables
  - pymdownx.highlight
  - pymdownx.superfences
  - toc: {permalink: true, toc_depth: 3}

nav:
  - Home: index.md
  - Guide:
      - Get started: [tutorial.md, essentials.md, install.md, init.md, python.md]
      - Data: [data.md, joins.md, counters.md]
      - Models: [features.md, models.md, blocks.md, sequences.md, retrieval.md, tuning.md, compare.md]
      - Training: [running.md, hot-start.md, tables.md, several-hosts.md, cluster.md]
      - Serving: [ranking.md, recommend.md, impressions.md, deployment.md]
      - Production: [every-day.md, follow.md, object-storage.md, erasing.md]
  - Reference:
      - The program: [commands.md, configuration.md, block-kinds.md, combinations.md, configs.md, packages.md]
      - Data: [values.md, expressions.md, counter-rules.md, storage-rules.md, synth.md]
      - Training: [metrics.md, hot-start-rules.md, follow-rules.md, cluster-rules.md]
      - Interfaces: [serving.md, python-api.md]
      - When in doubt: [troubleshooting.md, limits.md, glossary.md, results.md, tree/CHANGELOG.md, tree/SECURITY.md]
