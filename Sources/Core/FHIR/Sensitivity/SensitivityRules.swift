/// The built-in codes that mark data as sensitive. Each line has a class, a code system and codes.
/// A trailing `*` matches a prefix, in which `?` matches any character. The classes are described
/// in docs/guides/sensitivity.md.
///
/// A code group that includes ordinary medicines is listed code by code: J05AE is for HIV, but
/// J05AE30 for COVID-19.
enum SensitivityRules {
    static let classes: Set = [
        "hiv", "psy", "sud", "ethud", "opioidud", "sex", "gdis", "sdv", "r",
    ]

    /// Pseudo code systems for matching resource types, references and display texts.
    static let type = "type"
    static let reference = "reference"
    static let word = "word"

    static let confidentiality = "http://terminology.hl7.org/CodeSystem/v3-Confidentiality"

    /// Each code system's short name, paired with its aliases: URLs, OIDs from converted documents
    /// and messages, and HL7's old abbreviations.
    static let systems = names.split(separator: "\n").flatMap { line -> [(String, String)] in
        let words = line.split(separator: " ").map(String.init)
        return words.dropFirst().map { (words[0], $0) }
    }
    private static let names = """
        icd http://hl7.org/fhir/sid/icd-10 http://hl7.org/fhir/sid/icd-10-cm ICD-10 ICD-10-CM I10
        icd http://fhir.de/CodeSystem/bfarm/icd-10-gm http://fhir.de/CodeSystem/dimdi/icd-10-gm
        icd urn:oid:2.16.840.1.113883.6.3 urn:oid:2.16.840.1.113883.6.90
        sct http://snomed.info/sct urn:oid:2.16.840.1.113883.6.96 SNOMED-CT SCT
        loinc http://loinc.org urn:oid:2.16.840.1.113883.6.1 LOINC LN
        atc http://www.whocc.no/atc urn:oid:2.16.840.1.113883.6.73 ATC
        atc http://fhir.de/CodeSystem/bfarm/atc http://fhir.de/CodeSystem/dimdi/atc
        cpt http://www.ama-assn.org/go/cpt urn:oid:2.16.840.1.113883.6.12 CPT
        act http://terminology.hl7.org/CodeSystem/v3-ActCode http://hl7.org/fhir/v3/ActCode
        act urn:oid:2.16.840.1.113883.5.4
        confidentiality http://terminology.hl7.org/CodeSystem/v3-Confidentiality
        confidentiality http://hl7.org/fhir/v3/Confidentiality urn:oid:2.16.840.1.113883.5.25
        """

    static let text = """
        hiv icd B20* B21* B22* B23* B24* B97.35* F02.4* O98.7* R75* Z11.4* Z20.6* Z21* Z29.81*
        hiv icd Z71.7* Z83.0*
        hiv http://fhir.de/CodeSystem/bfarm/icd-10-gm U60* U61*
        hiv http://fhir.de/CodeSystem/dimdi/icd-10-gm U60* U61*
        hiv sct 31676001 62479008 86406008 91947003 111880001 165816005 171121004 278977008
        hiv sct 315124004 80191000119101
        hiv loinc 5221-7 7917-8 7918-6 20447-9 24467-3 25836-8 25842-6 29893-5 31201-7 48345-3
        hiv loinc 55277-8 56888-1 75622-1
        hiv atc J05AE0* J05AE10 J05AF01 J05AF02 J05AF03 J05AF04 J05AF06 J05AF09 J05AG* J05AJ* J05AR*
        hiv atc J05AX07 J05AX08 J05AX09 J05AX12 J05AX23 J05AX29 J05AX31 V03AX03
        hiv cpt 86689 86701 86702 86703 87389 87390 87391 87534 87535 87536 87537 87538 87539 87900
        hiv cpt 87901 87903 87904 87906
        hiv act HIV
        hiv word abacavir* anti-hiv* antiretrovir* atazanavir* bictegrav* biktarvy cabotegrav*
        hiv word darunavir* descovy dolutegrav* doravirin* efavirenz* elvitegrav* emtricit*
        hiv word etravirin* genvoya hiv hiv-* hiv1 hiv2 human_immunodeficiency_virus lenacapavir*
        hiv word lopinavir* maraviroc* nevirapin* raltegrav* rilpivirin* truvada vih zidovudin*
        psy icd F2* F3* F4* F5* F6* F84* F9* R45.85* R45.88* T14.91* T36.?2X* T36.??2* T37.?2X*
        psy icd T37.??2* T38.??2* T39.?2X* T39.??2* T4?.?2X* T4?.??2* T5?.?2X* T5?.??2* T60.?2X*
        psy icd T60.??2* T61.?2X* T61.??2* T62.?2X* T62.??2* T63.??2* T64.?2X* T64.??2* T65.?2X*
        psy icd T65.??2* T71.??2* X6* X7* X80* X81* X82* X83* X84* Y87.0* Z13.3* Z50.4* Z81.8*
        psy icd Z86.5* Z91.5*
        psy sct 6471006 13746004 17226007 21897009 35489007 36923009 40379007 44301001 47505003
        psy sct 48694002 58214004 66344007 72366004 80583007 82313006 86849004 87512008 88848003
        psy sct 90407005 171207006 183401008 191736004 192127007 197480006 225337009 225444004
        psy sct 228557008 287182007 287185009 287191006 287193009 370143000 371631005 394587001
        psy sct 394588006 394687007 394913002 406506008 408467006
        psy loinc 11510-5 34788-0 44249-1 44250-9 44255-8 44258-2 44259-0 44260-8 44261-6 55758-7
        psy loinc 69722-7 69737-5 70274-6 71354-5 73831-0 73832-8
        psy atc N05AA* N05AB01 N05AB02 N05AB03 N05AB05 N05AB06 N05AB07 N05AB08 N05AB09 N05AB10
        psy atc N05AC* N05AD01 N05AD02 N05AD03 N05AD04 N05AD05 N05AD06 N05AD07 N05AD09 N05AD10
        psy atc N05AE* N05AF* N05AG* N05AH* N05AL* N05AN* N05AX* N06A* N06BA01 N06BA02 N06BA04
        psy atc N06BA09 N06BA12 N06CA*
        psy cpt 90785 90791 90792 908* 96127 96130 96131
        psy act BH EMOTDIS MH PSY PSYTHPN
        psy word adhd anorexia_nervosa ansiedad anxiety* aripiprazol* atomoxetin* attention_deficit*
        psy word autis* bipolar_affective* bipolar_disorder* bipolar_i bipolar_ii bulimi* bupropion*
        psy word citalopram* clozapin* ^depresión* depressed_mood ^depression* depressive*
        psy word desvenlafaxin* duloxetin* ^dépression* electroconvulsive* escitalopram*
        psy word esquizofren* fluoxetin* fluvoxamin* gad-7* lisdexamf* lithium_carb* lurasidon*
        psy word major_depress* mental_disorder* mental_health_assess* mental_health_clinic*
        psy word mental_health_counsel* mental_health_referral* mental_health_serv*
        psy word mental_health_treatment* methylphenid* mirtazapin* obsessive* olanzapin*
        psy word paliperidon* panic_disorder* paroxetin* personality_disorder* phq-2* phq-9*
        psy word post-traumatic_stress* postnatal_depress* postpartum_depress* psiquiatr* psychiatr*
        psy word psychose* psychosis psychothera* psychotic* ptsd quetiapin* risperidon* schizo*
        psy word self-harm* self_harm* sertralin* suicid* suizid* traumatic_stress* trazodon*
        psy word venlafaxin* vortioxetin* ziprasidon*
        sud icd F12* F13* F14* F15* F16* F18* F19* O99.32* P04.4* P96.1* R78.2 R78.3 R78.4 T40
        sud icd T40.5* T40.7* T40.8* T40.9* Z50.3* Z71.5* Z72.2* Z81.3* Z81.4*
        sud sct 6525002 26416006 55680006 56876005 228366006 228390007 361055000 1149222004
        sud loinc 65750-2 82667-7 96841-2 96843-8 96844-6
        sud cpt 80305 80306 80307 99408 99409
        sud act 42CFRPart2 ETH SUD
        sud word amphetamines cannabis cocain* drug_abuse* drug_addict* drug_dependence drug_misuse
        sud word drug_rehab* drugs_of_abuse methamphetamine* substance_abuse* substance_use*
        ethud icd E24.4* F10* G31.2* G62.1* G72.1* I42.6* K29.2* K70* K85.2* K86.0* O99.31* P04.3*
        ethud icd Q86.0* R78.0 T51.0* X45* Y90* Y91* Z50.2* Z71.4* Z72.1* Z81.1*
        ethud sct 219006 7200002 15167005 66590003 160573003 228273003 228276006 413473000
        ethud sct 10939881000119105
        ethud loinc 11331-6 68517-2 72109-2 74013-4 75624-7 75626-2 75889-6 88037-7
        ethud atc N07BB*
        ethud act ETHUD
        ethud word acamprosat* alcohol_abuse* alcohol_dependence alcohol_use* alcoholic_cirrhosis
        ethud word alcoholic_hepatitis alcoholic_liver* alcoholism alkoholab* alkoholismus
        ethud word disulfiram*
        opioidud icd F11* R78.1 T40.0 T40.0?1* T40.0?2* T40.0?3* T40.0?4* T40.1* T40.2 T40.2?1*
        opioidud icd T40.2?2* T40.2?3* T40.2?4* T40.3 T40.3?1* T40.3?2* T40.3?3* T40.3?4* T40.4
        opioidud icd T40.4?1* T40.4?2* T40.4?3* T40.4?4* T40.6 T40.6?1* T40.6?2* T40.6?3* T40.6?4*
        opioidud sct 5602001 75544000
        opioidud atc N07BB04 N07BC*
        opioidud act OPIOIDUD
        opioidud word heroin* methadon* opioid_abuse* opioid_dependence opioid_use* suboxone*
        sex icd A5* A60* A61* A62* A63* A64* F52* F64* N46* N52* N96* N97* O* Z11.3* Z20.2* Z30*
        sex icd Z31* Z32* Z33* Z34* Z35* Z36* Z37* Z39* Z3A* Z64.0* Z70* Z72.5* Z79.3* Z87.5*
        sex icd Z87.890 Z97.5* Z98.5*
        sex sct 8098009 8619003 10383002 11466000 13197004 15296000 15628003 19169002 31208007
        sex sct 35999006 47200007 57797005 60001007 65200003 66348005 68254000 72892002 76272004
        sex sct 77386006 79586000 85116003 85548006 93461009 134435003 135892000 156073000 161744009
        sex sct 165829005 169230002 169553002 169762003 177184002 183460006 198992004 225158009
        sex sct 240589008 252160004 269828009 271442007 274804006 301807007 310861008 312404004
        sex sct 386394001 394585009 394586005 394808002 398254007 408470005 424441002 424619006
        sex sct 443529005 445912000 713076009 714812005 454381000124105
        sex loinc 2106-3 2118-8 10162-6 11778-8 21613-7 24111-7 76690-7 82810-3 86645-9
        sex atc G02AD* G02B* G03A* G03G* G03XB01 G03XB51
        sex cpt 11981 11982 11983 55250 58300 58301 58600 58605 58611 58615 58670 58671 58970 58974
        sex cpt 58976 59* 7680* 7681* 7682* 81025 84703 86592 86593 86780 87490 87491 87590 87591
        sex act PREGNANT SEX STD
        sex word abortion* antenatal* caesarean* cesarean* childbirth chlamydia_trachomatis
        sex word contracepti* embaraz* gender_dysphoria gonorrh* gravidanza gravidez grossesse
        sex word infertil* intrauterine_device* intrauterine_system* levonorgestrel* mifepriston*
        sex word miscarriage* obstetric* pre-eclampsia* preeclampsia* pregnan* prenatal* schwanger*
        sex word sexual_orientation syphilis transgender*
        gdis icd D56* D57* D66* D67* E75* E84* G10* G11* G71.0* Q9* Z13.7* Z14* Z15* Z31.5* Z84.81*
        gdis sct 41040004 58756001 127040003 190905008 394580004 394804000 412734009 412738007
        gdis sct 417357006 420208008 443529005
        gdis loinc 21636-8 21654-1 51969-4 55233-1 81247-9
        gdis cpt 81162 81163 81164 81165 81166 81167 81212 81215 81216 81217 81220 81221 81222 81223
        gdis cpt 81224 81243 81244 88261 88262 88263 88264 88267 88269
        gdis act GDIS SCA SICKLE
        gdis type MolecularSequence
        gdis word brca1* brca2* cystic_fibrosis down_syndrome genetic_analysis* genetic_counsel*
        gdis word genetic_screen* genetic_test* huntington_disease huntington_s_disease sickle*
        gdis word trisomy*
        sdv icd O9A.3* O9A.4* O9A.5* T74* T76* X85* X86* X87* X88* X89* X9* Y0* Z04.4* Z04.7* Z61.4*
        sdv icd Z61.5* Z61.6* Z62.81* Z69* Z91.41* Z91.42*
        sdv sct 248110007 397940009 706893006
        sdv loinc 28245-9 76501-6
        sdv act MST SDV VIO
        sdv word child_abuse domestic_abuse domestic_violence intimate_partner* physical_abuse
        sdv word sexual_abuse sexual_assault
        r act COGN DVD PRS SPI TBOO
        r confidentiality R V
        """
}

/// The rules, by code system and code.
package struct SensitivityTable: Sendable {
    /// An invalid rule line.
    package struct Malformed: Error {
        /// Counted from 1.
        package let line: Int
        package let reason: String
    }

    /// The built-in rules.
    package static let shared = SensitivityTable()

    /// Classes by code.
    struct System: Sendable {
        /// Whether its codes come with a point and without, as "R45.851" and "R45851" of ICD-10.
        var hasPoints = false
        var exact: [String: [String]] = [:]
        var beginnings: [(text: String, name: String)] = []

        func classes(of code: String) -> [String] {
            let code = plain(code)
            return (exact[code] ?? []) + beginnings.filter { begins(code, $0.text) }.map(\.name)
        }

        /// Normalises a code or prefix for comparison.
        func plain(_ code: String) -> String {
            hasPoints ? code.uppercased().filter { $0 != "." } : code
        }

        private func begins(_ code: String, _ text: String) -> Bool {
            code.utf8.count >= text.utf8.count
                && zip(code.utf8, text.utf8).allSatisfy { $0 == $1 || $1 == UInt8(ascii: "?") }
        }
    }
    private var systems: [String: System] = [:]
    /// Rules for display texts, in any code system.
    private(set) var words = SensitivityWords()

    private init() {
        for line in SensitivityRules.text.split(separator: "\n") {
            let words = line.split(separator: " ").map(String.init)
            for url in SensitivityTable.urls(words[1]) { add(words[2...], to: url, words[0]) }
        }
    }

    /// The built-in rules plus a member's own, in the same format. A code system without a short
    /// name is given by its URL; lines that begin with `#` are comments.
    package init(adding text: String) throws(Malformed) {
        self = .shared
        let lines = text.split(omittingEmptySubsequences: false, whereSeparator: \.isNewline)
        for (index, line) in lines.enumerated() where !line.hasPrefix("#") {
            let words = line.split(whereSeparator: \.isWhitespace).map(String.init)
            guard let name = words.first else { continue }
            func malformed(_ reason: String) -> Malformed {
                Malformed(line: index + 1, reason: reason)
            }
            guard SensitivityRules.classes.contains(name) else {
                throw malformed("\(name) is not a sensitivity class")
            }
            guard words.count > 2 else { throw malformed("expected codes after the code system") }
            let urls = SensitivityTable.urls(words[1])
            guard !urls.isEmpty else { throw malformed("\(words[1]) is not a known code system") }
            for url in urls { add(words[2...], to: url, name) }
        }
    }

    /// The `system` values that a rule's code system stands for.
    private static func urls(_ name: String) -> [String] {
        let isPlace = [SensitivityRules.type, SensitivityRules.reference, SensitivityRules.word]
            .contains(name)
        if isPlace || name.contains(":") { return [name] }
        return SensitivityRules.systems.filter { $0.0 == name }.map(\.1)
    }

    private mutating func add(_ codes: ArraySlice<String>, to url: String, _ name: String) {
        guard url != SensitivityRules.word else {
            for code in codes { words.add(code, name) }
            return
        }
        let isICD = SensitivityRules.systems.contains { $0.0 == "icd" && $0.1 == url }
        var system = systems[url] ?? System(hasPoints: isICD)
        for code in codes.map(system.plain) {
            if code.hasSuffix("*") {
                system.beginnings.append((String(code.dropLast()), name))
            } else {
                system.exact[code, default: []].append(name)
            }
        }
        systems[url] = system
    }

    /// `nil` if the system has no rules.
    subscript(url: String) -> System? { systems[url] ?? systems[SensitivityTable.plain(url)] }

    /// Normalises a system URL: `https` becomes `http`, and trailing slashes and SNOMED CT editions
    /// are dropped.
    private static func plain(_ url: String) -> String {
        var url = url.hasPrefix("https:") ? "http:" + url.dropFirst("https:".count) : url
        while url.hasSuffix("/") { url.removeLast() }
        return url.hasPrefix(editions) ? snomed : url
    }

    private static let snomed = "http://snomed.info/sct"
    private static let editions = snomed + "/"

    /// Infers a missing system from the code's form: "F32.1" is ICD-10, "7917-8" LOINC, and a long
    /// number SNOMED CT.
    func system(of code: String) -> System? {
        let signs = Array(code.utf8)
        guard signs.count > 2 else { return nil }
        if signs.allSatisfy(ASCII.isDigit) {
            return signs.count > 5 ? systems[SensitivityTable.snomed] : nil
        }
        if signs[signs.count - 2] == UInt8(ascii: "-") {
            let digits = signs.filter(ASCII.isDigit)
            return digits.count == signs.count - 1 ? systems["http://loinc.org"] : nil
        }
        let isICD =
            signs.count > 4 && signs[3] == UInt8(ascii: ".") && ASCII.isLetter(signs[0])
            && ASCII.isDigit(signs[1])
        return isICD ? systems["http://hl7.org/fhir/sid/icd-10-cm"] : nil
    }

    /// Whether a coding is from a clinical code system that has rules.
    func judges(_ coding: JSONView) -> Bool {
        guard coding["code"]?.string != nil, let system = coding["system"]?.string else {
            return false
        }
        return self[system] != nil && !SensitivityTable.labels.contains { system.hasPrefix($0) }
    }

    /// HL7's own systems, which hold labels and encounter types, not clinical concepts.
    private static let labels = [
        "http://terminology.hl7.org/", "http://hl7.org/fhir/v3/", "urn:oid:2.16.840.1.113883.5.",
    ]
}
