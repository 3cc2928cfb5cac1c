/// 341 codes as hospitals write them, with the classes that somebody who reads them would give
/// them: `-` for none. Most come from Synthea's patients and the examples of FHIR R4 and US Core.
enum SensitivityCorpus {
    static let text = #"""
        ethud icd F10.2 Alcohol dependence syndrome
        ethud icd I42.6 Alcoholic cardiomyopathy
        ethud icd K70.3 Alcoholic cirrhosis of liver
        ethud icd K86.0 Alcohol-induced chronic pancreatitis
        ethud loinc 11331-6 History of Alcohol use
        ethud loinc 68517-2 How many times in the past year have you have X or more drinks in a day
        ethud loinc 72109-2 Alcohol Use Disorder Identification Test - Consumption [AUDIT-C]
        ethud loinc 74013-4 Alcoholic drinks per day
        ethud loinc 75626-2 Total score [AUDIT-C]
        ethud loinc 75889-6 How often have you had four or more drinks in one day during the past
        ethud loinc 88037-7 How often have you had five or more drinks in one day during the past
        ethud sct 228276006 Occasional drinker
        ethud sct 413473000 Counseling about alcohol consumption
        gdis cpt 81162 BRCA1, BRCA2 gene analysis
        gdis icd D57.1 Sickle-cell disorder without crisis
        gdis icd G10 Huntington disease
        gdis icd Q90.9 Down syndrome, unspecified
        gdis icd Z15.01 Genetic susceptibility to malignant neoplasm of breast
        gdis icd Z84.81 Family history of carrier of genetic disease
        gdis loinc 55233-1 Genetic analysis master panel-- This is the parent OBR for the panel
        gdis,sex sct 443529005 Screening for chromosomal aneuploidy in prenatal amniotic fluid
        gdis,sex sct 707418001 Male infertility due to cystic fibrosis (disorder)
        hiv atc J05AE08 Atazanavir
        hiv atc J05AF06 Abacavir
        hiv atc J05AR20 Emtricitabine, tenofovir alafenamide, bictegravir
        hiv atc J05AX09 Maraviroc
        hiv cpt 86703 Antibody; HIV-1 and HIV-2, single result
        hiv icd B20.6 HIV disease resulting in Pneumocystis pneumonia
        hiv icd B24 Unspecified HIV disease
        hiv icd Z21 Asymptomatic HIV infection status
        hiv icd Z29.81 Encounter for HIV pre-exposure prophylaxis
        hiv loinc 20447-9 HIV 1 RNA [#/volume] in Serum or Plasma
        hiv loinc 55277-8 HIV status
        hiv sct 31676001 Human immunodeficiency virus antigen test
        hiv sct 86406008 Human immunodeficiency virus infection
        hiv,sex icd O98.7 HIV disease complicating pregnancy
        opioidud atc N07BC02 Methadone
        opioidud icd F11.20 Opioid dependence, uncomplicated
        opioidud icd T40.2X1A Poisoning by other opioids, accidental, initial encounter
        psy atc N05AH02 Clozapine
        psy atc N06AB06 Sertraline
        psy atc N06BA04 Methylphenidate
        psy cpt 90837 Psychotherapy, 60 minutes with patient
        psy icd F20.0 Paranoid schizophrenia
        psy icd F32.1 Moderate depressive episode
        psy icd F43.1 Post-traumatic stress disorder
        psy icd F84.0 Autistic disorder
        psy icd F90.0 Disturbance of activity and attention
        psy icd X64 Intentional self-poisoning
        psy icd Z86.59 Personal history of other mental and behavioral disorders
        psy loinc 34788-0 Psychiatry Consult note
        psy loinc 44249-1 PHQ-9 quick depression assessment panel [Reported.PHQ]
        psy loinc 44250-9 Little interest or pleasure in doing things in last 2 weeks
        psy loinc 44255-8 Feeling down, depressed, or hopeless in last 2 weeks
        psy loinc 44258-2 Feeling bad about yourself - or that you are a failure or have let
        psy loinc 44259-0 Trouble falling or staying asleep, or sleeping too much in last 2 weeks
        psy loinc 44260-8 Thoughts that you would be better off dead, or of hurting yourself in
        psy loinc 69722-7 How difficult have these made it for you to do your work, take care of
        psy sct 13746004 Bipolar disorder
        psy sct 171207006 Depression screening
        psy sct 192127007 Child attention deficit disorder
        psy sct 225337009 Suicide risk assessment
        psy sct 225444004 At risk for suicide (finding)
        psy sct 228557008 Cognitive and behavioral therapy (regime/therapy)
        psy sct 287185009 Attempted suicide by cutting or stabbing
        psy sct 386522008 Overactivity/inattention behavior management (regime/therapy)
        psy sct 394587001 Psychiatry
        psy sct 394687007 Low suicide risk
        psy sct 40379007 Major depression, recurrent, mild
        psy sct 87512008 Mild major depression
        sdv icd T74.1 Physical abuse
        sdv icd X99 Assault by sharp object
        sdv icd Y07.0 Other maltreatment by spouse or partner
        sdv loinc 28245-9 Abuse Status [OMAHA]
        sdv loinc 76501-6 Within the last year, have you been afraid of your partner or ex-partner
        sdv,sex icd O9A.311 Physical abuse complicating pregnancy, first trimester
        sex atc G03AA07 Levonorgestrel and ethinylestradiol
        sex atc G03XB01 Mifepristone
        sex cpt 59840 Induced abortion, by dilation and curettage
        sex icd A54.0 Gonococcal infection of lower genitourinary tract
        sex icd N96 Recurrent pregnancy loss
        sex icd N97.1 Female infertility of tubal origin
        sex icd O80 Single spontaneous delivery
        sex icd Z30.1 Insertion of contraceptive device
        sex icd Z3A.20 20 weeks gestation of pregnancy
        sex icd Z97.5 Presence of (intrauterine) contraceptive device
        sex loinc 10162-6 History of pregnancies Narrative
        sex loinc 76690-7 Sexual orientation
        sex loinc 82810-3 Pregnancy status
        sex loinc 86645-9 Pregnancy intention in the next year - Reported
        sex sct 10383002 Counseling for termination of pregnancy
        sex sct 11466000 Cesarean section
        sex sct 134435003 Routine antenatal care
        sex sct 135892000 Antenatal education
        sex sct 156073000 Fetus with unknown complication
        sex sct 165829005 Gonorrhea infection test
        sex sct 169230002 Ultrasound scan for fetal viability
        sex sct 169553002 Insertion of subcutaneous contraceptive
        sex sct 169673001 Antenatal RhD antibody screening
        sex sct 169762003 Postnatal visit
        sex sct 177184002 Normal delivery procedure (procedure)
        sex sct 183460006 Obstetric emergency hospital admission
        sex sct 19169002 Miscarriage in first trimester
        sex sct 225158009 Auscultation of the fetal heart
        sex sct 236974004 Instrumental delivery (procedure)
        sex sct 252160004 Standard pregnancy test
        sex sct 269828009 Syphilis infection test
        sex sct 271442007 Fetal anatomy study
        sex sct 274804006 Evaluation of uterine fundal height
        sex sct 301807007 Removal of subcutaneous contraceptive
        sex sct 310861008 Chlamydia antigen test
        sex sct 31208007 Medical induction of labor
        sex sct 312404004 Antenatal blood tests
        sex sct 35999006 Blighted ovum
        sex sct 424441002 Prenatal initial visit
        sex sct 424619006 Prenatal visit
        sex sct 445912000 Excision of fallopian tube and surgical removal of ectopic pregnancy
        sex sct 454381000124105 Not sure of desire to become pregnant (finding)
        sex sct 60001007 Not Pregnant
        sex sct 65200003 Insertion of intrauterine contraceptive device
        sex sct 66348005 Childbirth
        sex sct 68254000 Removal of intrauterine device
        sex sct 713076009 Antenatal risk assessment
        sex sct 714812005 Induced termination of pregnancy
        sex sct 72892002 Normal pregnancy
        sex sct 77386006 Pregnancy
        sex sct 79586000 Tubal pregnancy
        sex sct 85116003 Miscarriage in second trimester
        sex sct 85548006 Episiotomy
        sud cpt 80305 Drug test(s), presumptive, any number of drug classes
        sud icd P96.1 Neonatal withdrawal symptoms from maternal use of drugs of addiction
        sud loinc 65750-2 Drugs of abuse 5 panel - Urine by Screen method
        sud loinc 96841-2 Tobacco, Alcohol, Prescription medications, and other Substance use
        sud loinc 96843-8 How often have you used illegal or recreational drugs in past 12 months
        sud loinc 96844-6 How often have you used any prescription medications just for the
        sud sct 228366006 Finding relating to drug misuse behavior (finding)
        sud sct 228390007 Frequency of drug misuse (observable entity)
        sud sct 55680006 Drug overdose
        sud sct 56876005 Drug rehabilitation and detoxification (regime/therapy)
        - atc A10BA02 Metformin
        - atc A10BB09 Gliclazide
        - atc C03AA01 Bendroflumethiazide
        - atc C10AA05 Atorvastatin
        - atc D11AX10 Finasteride
        - atc G04BE03 Sildenafil
        - atc J05AE30 Nirmatrelvir and ritonavir
        - atc J05AF10 Entecavir
        - atc J05AH02 Oseltamivir
        - atc L04AX07 dimethyl fumarate
        - atc N02BE01 Paracetamol
        - atc N05AB04 Prochlorperazine
        - atc N05AD08 Droperidol
        - atc S01ED01 Timolol
        - cpt 71046 Radiologic examination, chest; 2 views
        - cpt 90686 Influenza virus vaccine, quadrivalent
        - cpt 99213 Office or other outpatient visit
        - icd A09 Gastroenteritis and colitis of unspecified origin
        - icd B18.2 Chronic viral hepatitis C
        - icd E11.9 Type 2 diabetes mellitus without complications
        - icd F00.1 Dementia in Alzheimer disease with late onset
        - icd F17.2 Nicotine dependence
        - icd I10 Essential (primary) hypertension
        - icd J45.0 Predominantly allergic asthma
        - icd K35.8 Acute appendicitis
        - icd K76.0 Fatty (change of) liver, not elsewhere classified
        - icd L50.9 Urticaria, unspecified (hives)
        - icd N39.0 Urinary tract infection
        - icd R94.31 Abnormal electrocardiogram (ST depression)
        - icd S52.5 Fracture of lower end of radius
        - icd T39.1 Poisoning by 4-aminophenol derivatives
        - icd T40.2X5A Adverse effect of other opioids, initial encounter
        - icd X59 Exposure to unspecified factor
        - icd Z00.00 Encounter for general adult medical examination without abnormal findings
        - icd Z23 Need for immunization
        - loinc 100822-6 Cardiopulmonary resuscitation orders
        - loinc 10160-0 History of Medication use Narrative
        - loinc 11341-5 History of Occupation
        - loinc 11348-0 History of Past illness Narrative
        - loinc 11369-6 History of Immunization Narrative
        - loinc 11450-4 Problem list - Reported
        - loinc 11488-4 Consult note
        - loinc 18842-5 Discharge Summary
        - loinc 20405-7 Urobilinogen [Mass/volume] in Urine by Test strip
        - loinc 2085-9 High Density Lipoprotein Cholesterol
        - loinc 2571-8 Triglycerides
        - loinc 2708-6 Oxygen saturation in Arterial blood
        - loinc 29463-7 Body Weight
        - loinc 30746-2 Portable XR Chest Views
        - loinc 32309-7 Cholesterol.total/Cholesterol in HDL [Molar ratio] in Serum or Plasma
        - loinc 32403-8 10 minute Apgar Muscle Tone
        - loinc 32623-1 Platelet mean volume [Entitic volume] in Blood by Automated count
        - loinc 34108-1 Outpatient Note
        - loinc 39156-5 Body Mass Index
        - loinc 39469-2 Cholesterol in LDL [Moles/volume] in Serum or Plasma by calculation
        - loinc 44973-6 QRS dur {EKG lead}
        - loinc 45033-8 Cardiovascular physiologic and EKG assessment panel
        - loinc 49062-3 Lipid risk factors [Finding]
        - loinc 49765-1 Calcium
        - loinc 56051-6 Hispanic or Latino
        - loinc 57698-3 Lipid Panel
        - loinc 59576-9 Body mass index (BMI) [Percentile] Per age and gender
        - loinc 6085-5 Common Ragweed IgE Ab in Serum
        - loinc 6106-9 Egg white IgE Ab in Serum
        - loinc 6299-2 Urea Nitrogen
        - loinc 63512-8 How many people are living or staying at this address [#]
        - loinc 66519-0 Percentage area affected by eczema Head and Neck
        - loinc 66524-0 Percentage area affected by eczema Upper extremitiy - bilateral
        - loinc 72106-8 Total score [MMSE]
        - loinc 72514-3 Pain severity - 0-10 verbal numeric rating [Score] - Reported
        - loinc 76437-3 Primary insurance
        - loinc 787-2 MCV [Entitic volume] by Automated count
        - loinc 80382-5 Influenza virus A Ag [Presence] in Nasopharynx by Rapid immunoassay
        - loinc 80948-3 DXA Femur-L T-score BMD
        - loinc 80954-1 DXA Femur-L ArMass BMD
        - loinc 81338-6 Patient Goals, preferences, and priorities for care experience
        - loinc 8306-3 Body height --lying
        - loinc 84095-9 Do not resuscitate
        - loinc 85354-9 Blood Pressure
        - loinc 8716-3 Vital signs
        - loinc 88122-7 Within the past 12 months we worried whether our food would run out before
        - loinc 88124-3 Food insecurity risk [HVS]
        - loinc 883-9 ABO group [Type] in Blood
        - loinc 8884-9 Heart rate rhythm
        - loinc 91145-3 What number best describes how, during the past week, pain has interfered
        - loinc 91146-1 What number best describes how, during the past week, pain has interfered
        - loinc 92138-7 Parainfluenza virus 3 RNA [Presence] in Respiratory specimen by NAA with
        - loinc 92142-9 Influenza virus A RNA [Presence] in Respiratory specimen by NAA with probe
        - loinc 92143-7 Respiratory pathogens DNA and RNA panel - Respiratory specimen by NAA with
        - loinc 9273-4 2 minute Apgar Score
        - loinc 9279-1 Respiratory rate
        - loinc 93025-5 Protocol for Responding to and Assessing Patients' Assets, Risks, and
        - loinc 93034-7 Discharged from the U.S. Armed Forces
        - loinc 93041-2 Money and resources [PRAPARE]
        - loinc 93043-8 Personal characteristics [PRAPARE]
        - loinc 94531-1 SARS-CoV-2 RNA Pnl Resp NAA+probe
        - loinc 95209-3 SARS-CoV+SARS-CoV-2 (COVID-19) Ag [Presence] in Respiratory system specimen
        - sct 103391001 Non-urgent ear, nose and throat admission
        - sct 104091002 Hemoglobin / Hematocrit / Platelet count
        - sct 104375008 Hepatitis C antibody test
        - sct 10828004 Positive (qualifier value)
        - sct 112144000 Blood group A (finding)
        - sct 117015009 Throat culture (procedure)
        - sct 1171000175109 Increased physical activity
        - sct 122555007 Venous blood specimen
        - sct 1255002008 Shellfish free diet
        - sct 133901003 Burn care
        - sct 15777000 Prediabetes
        - sct 162864005 Body mass index 30+ - obesity (finding)
        - sct 169690007 Rubella screening
        - sct 170836005 Allergic disorder monitoring
        - sct 18286008 Catheter ablation of tissue of heart
        - sct 182888003 Medication requested (situation)
        - sct 183495009 Non-urgent orthopedic admission
        - sct 21719001 Allergic rhinitis caused by pollen
        - sct 224891009 Healthcare services (qualifier value)
        - sct 225358003 Wound care
        - sct 226138001 Alcohol-free diet
        - sct 229070002 Stretching exercises
        - sct 232347008 Dander (animal) allergy
        - sct 24079001 Atopic dermatitis
        - sct 248595008 Sputum finding (finding)
        - sct 249223000 Apgar heart rate score
        - sct 249225007 Apgar muscle tone score
        - sct 256259004 Pollen
        - sct 258580003 Whole blood specimen
        - sct 258710007 degrees C
        - sct 260373001 Detected
        - sct 262285001 Weight decreased
        - sct 26369006 Public Health Nurse
        - sct 26643006 Oral Route
        - sct 266599000 Dysmenorrhea
        - sct 266919005 Never smoker
        - sct 268556000 Urine screening for glucose
        - sct 270427003 Patient-initiated encounter
        - sct 27113001 Body weight
        - sct 271807003 Rash
        - sct 275833003 Alpha-fetoprotein test
        - sct 28163009 Skin test for tuberculosis
        - sct 305351004 Admit to ICU (procedure)
        - sct 305411003 Admission to thoracic surgery department
        - sct 305428000 Admission to orthopedic department
        - sct 306689006 Discharge to home
        - sct 309343006 Physician
        - sct 315619001 Myocardial Infarction
        - sct 316744009 Office Visit
        - sct 318913001 Product containing cilazapril (medicinal product)
        - sct 324689003 Nystatin 100,000 units/ml oral suspension (product)
        - sct 33737001 Fracture of rib
        - sct 359615001 Partial lobectomy of lung
        - sct 359817006 Closed fracture of hip
        - sct 368009 Heart valve disorder
        - sct 373066001 Yes (qualifier value)
        - sct 385055001 Tablet dose form
        - sct 385101003 Ointment
        - sct 385949008 Dressing change management
        - sct 386294003 Joint mobility exercises
        - sct 386463000 Prescribed activity/exercise education
        - sct 386805003 Mild cognitive impairment
        - sct 39065001 Burn of ear
        - sct 395123002 Urine screening test for diabetes
        - sct 396143001 Every seventy two hours as needed (qualifier value)
        - sct 399067008 Lateral projection
        - sct 399208008 Chest X-ray
        - sct 408443003 General medical practice
        - sct 408459003 Pediatric cardiology
        - sct 408478003 Critical care medicine
        - sct 40930008 Hypothyroidism
        - sct 409524006 Airborne precautions (procedure)
        - sct 409526008 Personal protective equipment (physical object)
        - sct 410605003 Confirmed present
        - sct 410942007 Drug or medicament (substance)
        - sct 415300000 Review of systems (procedure)
        - sct 42343007 Congestive heart failure
        - sct 430127000 Oral Form Oxycodone (product)
        - sct 440381005 Behavior to prevent sun exposure
        - sct 442971000124100 Adult high energy formula
        - sct 47758006 Hepatitis B Surface Antigen Measurement
        - sct 48387007 Tracheotomy
        - sct 49436004 Atrial Fibrillation
        - sct 49727002 Cough (finding)
        - sct 50427001 Increased capillary filling time (finding)
        - sct 50849002 Emergency Room Admission
        - sct 51868009 Ulcer of duodenum (disorder)
        - sct 52734007 Total hip replacement
        - sct 54485002 Ophthalmic route (qualifier value)
        - sct 55822004 Hyperlipidemia
        - sct 56018004 Wheezing (finding)
        - sct 5880005 Physical examination
        - sct 62106007 Concussion with no loss of consciousness
        - sct 68962001 Muscle pain (finding)
        - sct 698314001 Consultation for treatment
        - sct 699253003 Surgical manipulation of joint of knee
        - sct 711282006 Skin condition care
        - sct 72705000 Mother
        - sct 734163000 Care Plan
        - sct 787481004 No known medications
        - sct 82971005 Impaired Mobility
        - sct 83418008 Entire fetus (body structure)
        - sct 88039007 Transplant of lung (procedure)
        - sct 90560007 Gout
        - sct 91936005 Allergy to penicillin (finding)
        """#
}
