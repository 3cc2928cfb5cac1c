/// A closed vocabulary for directions, units, routine tests and qualifiers. A text is ordinary if
/// it has nothing but these words, numbers and punctuation.
///
/// No word here may name or hint at a sensitive condition, alone or with others. That rules out
/// "pill", "sleep", "viral", "load", "prophylaxis" and "withdrawal". The list is model-written.
package enum OrdinaryWords {
    private static let directions = """
        a about after afternoon again alternate am an and apply as at bd bed bedtime before \
        between bid both breakfast by chew continue crush daily day days dinner directed dissolve \
        do dose doses during each eight empty evening every exceed five food for four from full \
        give glass half hour hourly hours hr hrs if in increase inhale inject instil into is lunch \
        max maximum meal meals midday min minute minutes monday month monthly months more morning \
        necessary needed night nightly no noon not od of on once one or other per plenty pm prn \
        q4h q6h q8h q12h qd qds qid reduce required same saturday seven six start stop sunday \
        swallow take taken tds ten than the then thinly three thursday tid time times to tuesday \
        twelve twice two until up use water wednesday friday week weekly weeks when whole with \
        without x year years most over second seconds cough fever headache itching nausea pain \
        wheeze abends cada comprimido comprimidos comprimé comprimés día fois horas jour mal matin \
        mittags morgens par soir tablette tabletten täglich veces vez zweimal
        """
    /// More of them, in English, German, French and Spanish.
    private static let advice = """
        abruptly according additional affected afterwards all alternating always another any \
        applied are area around avoid away be been being bedtimes but can chewed course crushed \
        cut decrease discontinue divided doctor does dosage down driving drowsiness eat eating \
        eleven evenings exactly extra fifth finish finished first fluid followed following \
        fortnight fourteen fourth fridays further gently gradually grapefruit immediately \
        instructed it keep last later layer least less light long may milk missed mondays mornings \
        much must never next nights nine off only out plan prescribed quarter remove repeat review \
        rinse saturdays schedule shake should sitting skip slowly snack soon sparingly spoon \
        spoonful step suddenly sundays sunlight supper swallowed tablespoon taking taper tapering \
        teaspoon thereafter thin third this through thursdays today together tomorrow tongue \
        tuesdays under unless upright waking wednesdays weekdays weekend well while within you \
        your ab abend absetzen abrupt alle als anwenden auf auftragen ausschleichen bedarf bei \
        beim bis danach dann das dem den der dienstag dienstags donnerstag donnerstags dosis drei \
        dreimal ein eine einer einmal einnahme einnehmen erhöhen essen fieber flüssigkeit freitag \
        freitags früh frühstück für glas halbe hub hübe höchstens im je jede jeden jeweils kapsel \
        kapseln lang mahlzeit mahlzeiten maximal mit mittag mittwoch mittwochs monat monate montag \
        montags morgen nach nacht nachts nicht nie niemals nur nüchtern oder plötzlich pro \
        reduzieren salbe samstag samstags schlafengehen schlucken schmerzen sonntag sonntags \
        stunde stunden stück tag tage tagen tgl tropfen und unzerkaut vier viermal vom vor wasser \
        woche wochen während wöchentlich zu zum zur zwei après arrêter au aux avant avec besoin \
        bouffée bouffées brutalement chaque coucher cours cuillère de demi des deux dimanche \
        diminuer douleur douleurs du déjeuner dépasser dîner eau en et fièvre gouttes gélule \
        gélules heure heures jamais jeudi jeun jours jusqu la le les lundi mardi mercredi midi \
        mois ne nuit ou pas pendant petit prendre prise progressivement puis quatre repas samedi \
        sans semaine semaines si tous toutes trois un une vendredi verre à acostarse agua al \
        almuerzo antes ayunas bruscamente cena comida comidas con cuatro cucharada cápsula \
        cápsulas del desayuno después diario diaria dolor domingo dos durante días el fiebre gotas \
        hasta hora jueves las los luego lunes martes mañana media medio mes meses miércoles máximo \
        necesario noche nunca por reducir semana semanal semanas sin sobre suspender sábado \
        tableta tabletas tarde tomar tres una uno vaso viernes y adjust adjusted mon tue wed thu \
        fri sat sun target
        """
    private static let forms = """
        ampoule application cap caps capsule capsules cream drop drops gel infusion inhalation \
        inhaled inhaler injection intramuscular intravenous iv mouth nasal ointment oral orally \
        pack patch patches po puff puffs route sachet sachets sc solution spray sprays \
        subcutaneous sublingual suspension syrup tab tablet tablets tabs topical intramuscularly \
        intravenously subcutaneously sublingually topically
        """
    private static let units = """
        beats bpm breaths c cel celsius cm d deg degc degf degrees dl fl g gram grams h hg in iu \
        kg kpa l lb lbs m m2 mcg meq mg microgram micrograms milligram milligrams miu ml mm mm3 \
        mmhg mmol mo mol ms mu ng nmol percent pg pmol s score u ug ul umol unit units wk µg µl \
        µmol arb hpf kcal lpf mosm nominal presence ukat \
        cfu drp tbl titer uiu
        """
    private static let tests = """
        a1c acid alanine albumin alkaline alp alt aminotransferase arterial aspartate assay ast \
        automated b12 basic basophils bicarbonate bilirubin blood bmi body calcium carbon cbc cell \
        cells chloride cholesterol coagulation complete comprehensive corpuscular count creatinine \
        crp diastolic dioxide direct ecg egfr electrolytes eosinophils erythrocytes estimated \
        fasting ferritin filtration folate fraction free function glomerular glucose haematocrit \
        haemoglobin hba1c hdl heart height hematocrit hemoglobin index inr iron lactate ldl \
        leukocytes lipid lymphocytes magnesium mass mcv mean metabolic moles monocytes neutrophils \
        nitrogen oximetry oxygen panel phosphatase phosphate plasma platelet platelets potassium \
        pressure protein pulse rate ratio red respiratory saturation serum sodium spo2 systolic \
        temperature thyrotropin total triglyceride triglycerides troponin tsh urea uric urine \
        venous vitamin volume weight white abo absolute anion bnp bp calculation capillary \
        circumference concentration ct culture digoxin distribution ekg entitic erythrocyte \
        esterase gap gfr group interval ketones leukocyte level liver mch mchc mri natriuretic \
        neutrophil nitrite o peptide ph prothrombin qrs qt qtc ray rh sedimentation strip t4 test \
        thyroid thyroxine ultrasound urinalysis width \
        booster covid diphtheria influenza measles mmr mumps pertussis pneumococcal polio rubella \
        seasonal tetanus vaccine
        """
    private static let qualifiers = """
        abdomen ankle arm back bilateral chest ear ears elbow eye eyes foot hand head hip knee \
        left leg lower neck nose right shoulder skin stomach upper wrist above abnormal absent \
        active amb ambulatory appointment below community completed confirmed consultation \
        critical detected diagnosis differential emer emergency encounter entered error exam final \
        growth high home imaging imp inactive inpatient item lab laboratory list low mild moderate \
        negative non normal ordered outpatient performer positive present primary problem \
        provisional range reactive recurrence reference refuted relapse remission remote resolved \
        routine severe signs stay trace unconfirmed unknown urgent visit vital ward yes admission \
        check diagnostic follow general hospital medical nurse patient physician practice \
        procedure referral room structure dr mr mrs ms prof oid urn uuid poor site specified
        """
    /// More words for the name of a standard code: anatomy, diseases, procedures and tests.
    private static let medical = Set(words(medicalText))
    private static let medicalText = """
        ab abdominal ablation abscess acne acute adenovirus adrenal adult ag age airway all \
        allergic allergy alzheimer amputation amylase anaemia anaesthesia anaphylaxis anemia \
        anesthesia aneurysm angina angiography angioplasty anterior antibody antigen aorta aortic \
        apgar apnea apnoea appendectomy appendicitis appendix area arrest arrhythmia artery \
        arthritis arthroplasty arthroscopy assessment asthma atherosclerosis atopic atrial atrium \
        attack auscultation auto axillary b bacteria bacterial based bed bee benign biliary biopsy \
        bite bladder bld bleeding block bmd bone bowel bradycardia brain breast breath bronchial \
        bronchiectasis bronchiolitis bronchitis bronchoscopy burn bursitis bypass calculated \
        calculus calf cancer carcinoma cardiac cardiology cardiomyopathy cardiovascular \
        cardioversion care caries carotid carpal cartilage cat cataract catheter catheterization \
        celiac cellulitis cerebral cerebrovascular chamber chemotherapy child children chill \
        cholecystectomy cholecystitis cholelithiasis chronic ckd clavicle closed codfish coeliac \
        cold colic colitis collateral colon colonoscopy colorectal common complication computed \
        concussion congenital congestion congestive conjunctivitis consciousness constipation \
        contrast contusion copd cornea coronary coronavirus corrected cov cow cranial creatine \
        crohn cruciate cuff cyst cystitis dander deep defibrillator deficiency degeneration degree \
        dehydration density dental dermatitis detection diabetes diabetic dialysis diarrhea \
        diarrhoea dimer disc disease dislocation disorder distal distension diverticulitis \
        diverticulosis dizziness dna dog doppler drainage dressing dual due duodenal duodenum \
        duration dust dxa dyspnea dyspnoea echocardiogram echocardiography eczema edema effusion \
        egg electrical electrocardiogram electrocardiographic embolism emphysema endoscopy epi \
        epilepsy eruption esophageal esophagus essential evaluation ex examination excision \
        externa extraction extremity face facial failure fall fatigue femoral femur fev1 \
        fibrillation fibrinogen fibromyalgia fibrosis fibula finding finger first fish fluid \
        flutter following forearm formula fracture frontal fvc gallbladder gamma gas gastric \
        gastritis gastroenteritis gastroesophageal gastrointestinal gastroscopy generalized \
        gingivitis gland glaucoma globulin glutamyl goitre gout graft grass gravity haemorrhage \
        hay hb hearing hemodialysis hemogram hemorrhage hepatic hernia history honey humerus \
        hypercholesterolemia hyperglycemia hyperlipidaemia hyperlipidemia hyperplasia hypertension \
        hypertensive hyperthyroidism hypertriglyceridemia hypoglycemia hypotension hypothyroidism \
        hypoxemia idiopathic ige imaging immobilization immunization immunoassay immunotherapy \
        impaired implantable infarction infection infectious inflammation inguinal injury \
        insertion insufficiency intensity internal intestinal intestine intracranial ischaemic \
        ischemic joint kidney kinase laceration laparoscopic large lateral latex lead length lens \
        lesion leukaemia leukemia ligament limb lipase lipoprotein lobe loss lumbar lung lupus \
        lymph lymphoma magnetic malaria malignant mammography manipulation marrow mask measurement \
        media medial medication medicine melanoma mellitus meningitis meniscus metapneumovirus \
        method microalbumin microscopy middle migraine milk minor mite mitral mobility molar \
        monitoring mould multiple murmur muscle musculoskeletal myeloma myocardial n naa nail \
        nasopharynx neoplasm nephropathy nerve neuropathy never node note nt numeric nut oak \
        obesity obstruction obstructive occipital occult oedema oesophageal open optional \
        orthopedic osteoarthritis osteoporosis otitis p pacemaker palsy pancreas pancreatic \
        pancreatitis parainfluenza parkinson partial patella peanut pelvis penicillin percentile \
        percutaneous perennial peripheral permanent persistent pharyngitis physical physiotherapy \
        plain pleural pneumonia pneumothorax pnl pollen polyp posterior prediabetes predicted \
        presence probe probnp prohormone prostate prostatic proximal psa psoriasis pulmonary \
        pyelonephritis q r radiography radiology radiotherapy radius ragweed rapid rash rating rbc \
        rdw reconciliation recurrent refill reflux regime regurgitation rehabilitation removal \
        renal repair replacement report reported resection resonance resp resuscitation retina \
        retinal retinopathy review revision rheumatoid rhinitis rhinovirus rhythm rib rna rotator \
        rupture sars scale scalp scan sciatica sclerosis scoliosis screening secondary seizure \
        sepsis septic severity shock shrimp sinus sinusitis situation skull small smell smoked \
        smoker smokes smoking sneezing some sore soybean specific specimen spinal spine spirometry \
        spleen sprain sputum sq stage standard status stenosis stent stone stool strain \
        streptococcal streptococcus stroke study subluxation superficial surface surgery surgical \
        suspected suture swab symptom syncope syncytial syndrome system t tachycardia taste tear \
        tendon terminal therapy thigh thoracic throat thromboplastin thrombosis tibia tissue \
        tobacco toe tomography tonsillectomy tonsillitis tooth tract transferase transferrin \
        transfusion transient transplant trunk tuberculosis tumor tumour tunnel type typing ulcer \
        ulcerative ulna ultrasonography uncomplicated unspecified urinary urobilinogen urticaria \
        using vaccination valve varicose vascular vein venom ventilation ventricle ventricular \
        verbal vertebra vertigo vessel view views vision vol vomiting walnut wbc wheat wheezing \
        whiplash wound xr coma ecog flow glasgow motor opening performance response tests \
        anaphylactic
        """
    private static let vaccines = Set(
        words(
            """
            acellular adolescent adsorbed conjugate dtap free hep hepatitis hib hpv inactivated \
            injectable ipv live meningococcal mrna pcv pediatric polysaccharide preservative \
            quadrivalent rotavirus td tdap toxoid valent varicella virus zoster
            """))
    private static let all = Set(
        [directions, advice, forms, units, tests, qualifiers].flatMap { $0.split(separator: " ") })
    /// Words that could stand in the name of anything.
    private static let vague = """
        ab abnormal absolute acid acute adult ag age all anterior antibody antigen area arterial \
        assay assessment attack auto automated b bacteria bacterial based basic bed benign bld \
        block blood body booster calculated calculation capillary care cell cells child children \
        chronic closed common complete complication comprehensive computed concentration \
        congenital corrected count culture deep deficiency degree density detection direct disease \
        disorder distal distribution dna dual due duration essential estimated evaluation ex \
        examination failure fall fasting finding first fluid following formula fraction free \
        function gas generalized grass group history idiopathic imaging immunoassay impaired \
        implantable index infection infectious injury insertion intensity internal interval large \
        lateral length lesion level loss mass mean measurement medial medication medicine method \
        microscopy middle minor moles monitoring multiple n naa never note nt numeric o open \
        optional p panel partial performance peripheral permanent persistent physical plain plasma \
        pnl posterior predicted presence probe proximal q r rapid rate rating ratio reconciliation \
        recurrent refill regime rehabilitation removal repair replacement report reported response \
        review revision rna scale scan screening secondary serum severity situation small smoked \
        smokes smoking some specific specimen sq stage standard status strip study superficial \
        surface surgery surgical suspected swab symptom syndrome system t terminal test tests \
        therapy tissue total tract transient type typing uncomplicated unspecified urinary urine \
        using vaccination vaccine venous verbal view views vol volume
        """
    /// Words that say what a code is about.
    private static let telling = medical.union(words(tests))
        .union(words("cough fever headache itching nausea pain wheeze")).subtracting(words(vague))

    /// Signs beyond ASCII that directions and units have.
    private static let signs: Set<Unicode.Scalar> = ["°", "×", "–", "—", "·", "≤", "≥", "’"]

    /// Whether they make up a text, perhaps with some words more.
    package static func make(_ text: String, with more: [String] = []) -> Bool {
        make(words(text), or: Set(more.flatMap(words)).contains)
    }

    /// Whether a text may go as the name of an ordinary standard code.
    static func name(_ text: String, isVaccine: Bool) -> Bool {
        var plain = words(text)
        // Alone, the word would hint at a viral load. The pattern is too slow to try on every name.
        if plain.contains("viral") {
            plain = words(text.replacing(/viral\s(?=\w+itis)/.ignoresCase(), with: ""))
        }
        return make(plain) { medical.contains($0) || isVaccine && vaccines.contains($0) }
    }

    /// Whether a name shows its code to be ordinary. "Urine test" says too little.
    package static func vouches(_ text: String) -> Bool {
        name(text, isVaccine: false) && words(text).contains(where: telling.contains)
            && SensitivityTable.shared.classes(ofText: text).isEmpty
    }

    private static func make(_ words: [Substring], or isKnown: (Substring) -> Bool) -> Bool {
        words.allSatisfy { word in
            // A number may run into its unit, as in "500mg".
            let rest = word.drop(while: \.isNumber)
            return rest.isEmpty || all.contains(rest) || isKnown(word)
        }
    }

    /// Whether a text is a number or a code, with no word in it but these.
    package static func isSerial(_ text: String) -> Bool {
        // ICD-10-CM fills a code with X up to its seventh character, as in "W19.XXXA".
        let isPadded =
            text.utf8.dropLast().reversed().starts(with: "XX".utf8)
            && text.wholeMatch(of: /[A-Z][0-9]{2}\.?[0-9X]XX[A-S]/) != nil
        if isPadded { return true }
        return words(text).allSatisfy { word in
            word.utf8.allSatisfy { ASCII.hexValue($0) != nil }
                || word.split(whereSeparator: \.isNumber).allSatisfy {
                    $0.utf8.count <= serialLettersMax || all.contains($0)
                }
        }
    }

    /// As in "N02BE01".
    private static let serialLettersMax = 2

    private static func words(_ text: String) -> [Substring] {
        text.lowercased().unicodeScalars.split {
            $0.isASCII ? !ASCII.isAlphanumeric(UInt8($0.value)) : signs.contains($0)
        }
        .map(Substring.init)
    }
}
