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

# The specification and the internals have their own indexes, and stay out of the menus. They are built so
# that links to them work. So are the linked files outside docs/, which the hooks put below tree/.
not_in_nav: |
  /internals/
  /spec/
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
  - Home: [index.md, measurements.md]
  - Manual:
      - start/install.md
      - start/tutorial.md
      - start/essentials.md
      - train/data.md
      - train/features.md
      - train/models.md
      - train/running.md
      - train/several-hosts.md
      - train/cluster.md
      - train/gpu.md
      - train/hot-start.md
      - serve/every-day.md
      - serve/deployment.md
      - start/python.md
      - reference/guarantees.md
      - results.md
  - Recipes:
      - Data: [train/sources.md, train/joins.md, train/counters.md]
      - Models: [train/tuning.md, train/compare.md, train/model-options.md, train/losses.md, train/blocks.md, train/sequences.md, train/pretraining.md]
      - Jobs: [train/decisions.md, train/tables.md, train/kubernetes.md, start/python-recipes.md]
      - Feeds: [start/feed.md, serve/ranking.md, serve/retrieval.md, serve/recommend.md, serve/new-videos.md, serve/impressions.md]
      - Production: [serve/runtimes.md, serve/follow.md, serve/object-storage.md, serve/erasing.md, serve/late-labels.md]
  - Reference:
      - Help: [troubleshooting.md, upgrading.md, reference/limits.md, reference/glossary.md, reference/packages.md, tree/CHANGELOG.md, tree/SECURITY.md]
      - The program: [reference/commands.md, reference/init.md, reference/configuration.md, reference/block-kinds.md, reference/training-kinds.md, reference/metrics.md, reference/combinations.md, reference/configs.md]
      - Input: [reference/values.md, reference/vectors.md, reference/expressions.md, reference/synth.md]
      - Interfaces: [reference/serving.md, reference/python-api.md]
