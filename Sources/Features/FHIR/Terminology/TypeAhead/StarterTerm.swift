/// A common term that every node offers. The list is model-written and not clinically validated.
struct StarterTerm {
    let term: Term
    /// The display, then synonyms.
    let names: [String]
    /// Of the same diagnosis, for searches.
    let snomed: String?

    static func all(_ kind: TermKind) -> [StarterTerm] {
        switch kind {
        case .diagnosis: diagnoses
        case .medicine: medicines
        case .allergen: allergens
        case .test: []
        }
    }

    /// Whether a diagnosis code is its own, or one below it.
    func covers(_ code: String) -> Bool { code == snomed || term.code.map(code.hasPrefix) == true }

    /// Each line is `names|code|SNOMED CT id`.
    private static func list(_ system: TermSystem?, _ text: String) -> [StarterTerm] {
        text.split(separator: "\n").map { line in
            let cells = line.split(separator: "|").map(String.init)
            let names = cells[0].split(separator: "; ").map(String.init)
            return StarterTerm(
                term: Term(
                    system: system?.rawValue, code: cells.dropFirst().first, display: names[0]),
                names: names, snomed: cells.dropFirst(2).first)
        }
    }

    /// Mostly categories: a longer code would claim more than the name, such as "uncomplicated".
    private static let diagnoses = list(
        .icd10CM,
        """
        Infectious gastroenteritis; gastroenteritis|A09|25374005
        Respiratory tuberculosis; tuberculosis; TB|A15
        Sepsis|A41.9
        Chickenpox; varicella|B01
        Shingles; herpes zoster|B02
        Measles|B05
        HIV disease; AIDS|B20
        Colon cancer; malignant neoplasm of colon|C18
        Lung cancer; malignant neoplasm of lung|C34
        Melanoma of skin|C43
        Breast cancer; malignant neoplasm of breast|C50
        Prostate cancer; malignant neoplasm of prostate|C61
        Iron deficiency anaemia|D50|87522002
        Hypothyroidism; underactive thyroid|E03.9|40930008
        Hyperthyroidism; thyrotoxicosis|E05
        Type 1 diabetes mellitus; type 1 diabetes; T1DM|E10|46635009
        Type 2 diabetes mellitus; type 2 diabetes; T2DM|E11|44054006
        Obesity|E66.9
        Hyperlipidaemia; high cholesterol|E78.5|55822004
        Dementia|F03
        Alcohol dependence|F10.2
        Schizophrenia|F20
        Bipolar disorder|F31
        Depressive episode; depression|F32|35489007
        Anxiety disorder|F41.9
        Parkinson's disease|G20
        Alzheimer's disease|G30
        Multiple sclerosis|G35
        Epilepsy|G40
        Migraine|G43|37796009
        Sleep apnoea|G47.3
        Conjunctivitis|H10
        Glaucoma|H40
        Otitis media; middle ear infection|H66.9
        Essential hypertension; hypertension; high blood pressure; HTN|I10|38341003
        Angina pectoris|I20
        Acute myocardial infarction; heart attack|I21
        Chronic ischaemic heart disease; coronary artery disease|I25
        Pulmonary embolism|I26
        Atrial fibrillation or flutter; atrial fibrillation; AF|I48|49436004
        Heart failure|I50|84114007
        Ischaemic stroke; cerebral infarction|I63
        Hypotension; low blood pressure|I95
        Acute sinusitis|J01
        Acute pharyngitis; sore throat|J02
        Acute tonsillitis|J03
        Upper respiratory infection|J06.9|54150009
        Influenza; flu|J11
        Pneumonia|J18|233604007
        Acute bronchitis|J20|10509002
        Allergic rhinitis; hay fever|J30|61582004
        Chronic obstructive pulmonary disease; COPD|J44|13645005
        Asthma|J45|195967001
        Gastro-oesophageal reflux disease; GERD; GORD|K21|235595009
        Acute appendicitis; appendicitis|K35
        Crohn's disease|K50
        Ulcerative colitis|K51
        Irritable bowel syndrome; IBS|K58
        Constipation|K59.0
        Gallstones; cholelithiasis|K80
        Cellulitis|L03
        Atopic dermatitis; eczema|L20|24079001
        Psoriasis|L40
        Rheumatoid arthritis|M06.9
        Gout|M10
        Osteoarthritis of hip|M16
        Osteoarthritis of knee|M17|239873007
        Low back pain|M54.5|279039007
        Osteoporosis|M81
        Acute kidney injury; acute kidney failure; AKI|N17
        Chronic kidney disease; CKD|N18
        Kidney stone; calculus of kidney|N20.0
        Urinary tract infection; UTI|N39.0|68566005
        Gestational diabetes mellitus; gestational diabetes|O24.4
        Cough|R05
        Fever|R50.9
        Headache|R51
        Concussion|S06.0
        Fracture of distal radius; wrist fracture; broken wrist|S52.5
        Fracture of neck of femur; hip fracture|S72.0
        Sprained ankle; ankle sprain|S93.4|44465007
        COVID-19|U07.1
        """)

    private static let medicines = list(
        .rxNorm,
        """
        Amlodipine|17767
        Amoxicillin|723
        Apixaban|1364430
        Atorvastatin|83367
        Bisoprolol|19484
        Cetirizine|20610
        Doxycycline|3640
        Ferrous sulfate|24947
        Folic acid|4511
        Furosemide|4603
        Hydrocortisone|5492
        Ibuprofen|5640
        Levothyroxine|10582
        Lisinopril|29046
        Metformin|6809
        Nitrofurantoin|7454
        Omeprazole|7646
        Paracetamol; acetaminophen|161
        Salbutamol; albuterol|435
        Sertraline|36437
        Sumatriptan|37418
        Tiotropium|69120
        """)

    private static let allergens =
        medicines
        + list(
            nil,
            """
            Bee venom; bee sting
            Cat dander
            Cow's milk; dairy
            Dog dander
            Egg; eggs
            Fish
            Grass pollen
            House dust mite
            Iodinated contrast
            Latex
            Mould; mold
            Nickel
            Peanut; peanuts
            Sesame
            Shellfish
            Soy; soya
            Tree nuts
            Tree pollen
            Wasp venom; wasp sting
            Wheat
            """)
}
