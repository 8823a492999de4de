# Compares share_bottom, MMoE and PLE as PaddlePaddle's article "Multi task video recommendation
# scheme, baidu engineers' actual combat experience sharing" (2022) does with PaddleRec.
# Census-Income becomes about 500 inputs: one for each level of a category, and seven numeric
# features. The sizes and the batches of 32 are the article's, except that PLE has two levels.
#
#   mtps compare -c configs/census-article.yaml --vary model.type=share_bottom,mmoe,ple --on eval,train --seeds 5
name: census-article
seed: 42
vars: {dir: datasets/census-income}

data:
  train: {files: ["${dir}/census-income.train.csv.zst"]}
  eval: {files: ["${dir}/census-income.test.csv.zst"]}

features:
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
    kind: one_hot                 # one input for each value in the training rows
  - {names: [age, wage_per_hour, capital_gains, capital_losses, dividends_from_stocks,
             num_persons_worked_for_employer, weeks_worked_in_year],
     kind: dense, transform: [log1p, standardize]}

tasks:
  income: {label: income}
  never_married: {label: 'marital_stat == "Never married"'}

model:
  type: mmoe                      # share_bottom | mmoe | ple
  bottom: {layers: [117]}         # the article's sizes
  experts: {count: 8, own: 3, shared: 2, levels: 2, layers: [16], activation: relu}
  gates: {layers: []}
  towers: {layers: [8]}

train:
  batch_size: 32
  epochs: 10
  optimizer: {adam: {lr: 0.001}}

checkpoint: {every: [10 min], keep: 1}
