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
  - Home: [index.md, results.md, troubleshooting.md, upgrading.md, tree/CHANGELOG.md, tree/SECURITY.md]
  - Start: [start/install.md, start/tutorial.md, start/feed.md, start/essentials.md, start/python.md]
  - Train:
      - Data: [train/data.md, train/joins.md, train/features.md, train/counters.md]
      - Models: [train/models.md, train/blocks.md, train/sequences.md, train/tuning.md, train/compare.md]
      - Jobs: [train/running.md, train/decisions.md, train/hot-start.md, train/tables.md, train/several-hosts.md, train/cluster.md, train/kubernetes.md]
  - Serve:
      - Scores and feeds: [serve/deployment.md, serve/ranking.md, serve/retrieval.md, serve/recommend.md, serve/new-videos.md, serve/impressions.md]
      - Production: [serve/every-day.md, serve/follow.md, serve/object-storage.md, serve/erasing.md]
  - Reference:
      - The program: [reference/commands.md, reference/init.md, reference/configuration.md, reference/block-kinds.md, reference/training-kinds.md, reference/combinations.md, reference/configs.md, reference/packages.md, reference/guarantees.md, reference/limits.md, reference/glossary.md]
      - Data: [reference/values.md, reference/vectors.md, reference/split-rules.md, reference/expressions.md, reference/counter-rules.md, reference/storage-rules.md, reference/synth.md]
      - Training: [reference/metrics.md, reference/decision-rules.md, reference/hot-start-rules.md, reference/retrain-rules.md, reference/follow-rules.md, reference/cluster-rules.md]
      - Interfaces: [reference/serving.md, reference/python-api.md]
