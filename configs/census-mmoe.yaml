# MMoE on Census-Income (datasets/census-income/README.md), the public benchmark of the MMoE
# and PLE papers. The tasks are "income over 50,000 dollars" and "never married".
#
#   mtps train -c configs/census-mmoe.yaml
name: census-mmoe
seed: 42
vars: {dir: datasets/census-income}

data:
  format: csv
  train: {files: ["${dir}/census-income.train.csv.zst"]}
  eval: {files: ["${dir}/census-income.test.csv.zst"]}
  # A tenth of the training rows is held out for early stopping. The test file is used only
  # for the final metrics.
  valid: {fraction: 0.1}
  # By default only an empty string is missing. "?" (unknown) and "NA" (a real value of
  # hispanic_origin) are ordinary categories.

features:
  # 31 categorical features, each with its own table. income and marital_stat are left out
  # because the labels come from them.
  - names: [class_of_worker, detailed_industry_recode, detailed_occupation_recode, education,
            enroll_in_edu_inst_last_wk, major_industry_code, major_occupation_code, race,
            hispanic_origin, sex, member_of_a_labor_union, reason_for_unemployment,
            full_or_part_time_employment_stat, tax_filer_stat, region_of_previous_residence,
            state_of_previous_residence, detailed_household_and_family_stat,
            detailed_household_summary_in_household, migration_code_change_in_msa,
            migration_code_change_in_reg, migration_code_move_within_reg,
            live_in_this_house_1_year_ago, migration_prev_res_in_sunbelt,
            family_members_under_18, country_of_birth_father, country_of_birth_mother,
            country_of_birth_self, citizenship, own_business_or_self_employed,
            fill_inc_questionnaire_for_veterans_admin, veterans_benefits]
  # 7 numeric features: log(1 + x), then standardised with statistics of the training rows.
  - {names: [age, wage_per_hour, capital_gains, capital_losses, dividends_from_stocks,
             num_persons_worked_for_employer, weeks_worked_in_year],
     kind: dense, transform: [log1p, standardize]}

tables:
  default:
    dim: 8
    init: {normal: 0.01}
    optimizer: {adam: {lr: 0.001}}    # lazy: updates only the embeddings in the batch

tasks:
  income: {label: income}
  never_married: {label: 'marital_stat == "Never married"'}

model:
  type: mmoe                      # lr | fm | dnn | deepfm | share_bottom | omoe | mmoe | cgc | ple
  experts: {count: 8, own: 3, shared: 2, levels: 2, layers: [16], activation: relu}
  gates: {layers: []}
  towers: {layers: [8]}
  bottom: {layers: [136]}         # for share_bottom and dnn; as many parameters as mmoe

train:
  batch_size: 512
  epochs: 20
  optimizer: {adam: {lr: 0.001}}
  eval_every: 1 epoch             # validate on data.valid
  early_stop: {task: mean, metric: auc, patience: 3}    # keeps the best epoch

checkpoint: {every: [10 min], keep: 3}
