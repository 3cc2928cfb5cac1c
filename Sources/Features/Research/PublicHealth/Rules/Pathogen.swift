import CairnKit

/// How laboratories name the cause of a disease of the default list. It applies to every list that
/// has one of that disease's codes.
struct Pathogen: Sendable {
    /// The disease's display in the default list.
    let disease: String
    /// The organism in SNOMED CT, and tests for it that the default list lacks.
    let codes: [CodeList.Code]
    /// In LOINC, the culture that chiefly looks for it.
    let culture: String?
    /// The organism's names, each as folded words.
    let names: [[String]]
    /// Words that may mean it, which are enough for a question but not for a report.
    let hints: [[String]]

    /// Typhoid stands before the other salmonelloses, since its names contain theirs.
    static let all: [Pathogen] = [
        .init("Cholera", "75953000", "vibrio cholerae,v cholerae", "cholera"),
        .init(
            "COVID-19", "840533007", "sars cov 2,sars cov2,sars coronavirus 2",
            "covid 19,covid,covid19,2019 ncov,ncov", tests: "94309-2"),
        .init(
            "Diphtheria", "", "corynebacterium diphtheriae,c diphtheriae",
            "diphtheria,corynebacterium ulcerans,c ulcerans"),
        .init("Hepatitis A", "", "hepatitis a virus", "hepatitis a,hav"),
        .init("Legionellosis", "80897008 103470005", "legionella,legionellen", "l pneumophila"),
        .init(
            "Malaria", "", "plasmodium,plasmodien,p falciparum,p vivax",
            "malaria,p knowlesi,p ovale,p malariae,hrp2,hrp 2,pfhrp2"),
        .init("Measles", "", "measles virus,masernvirus", "measles,masern,rubeola"),
        .init(
            "Meningococcal disease", "17872004", "neisseria meningitidis,n meningitidis",
            "meningococcus,meningococci,meningococcal,meningokokken"),
        .init("Mpox", "", "monkeypox virus,mpox virus", "mpox,monkeypox,mpxv"),
        .init("Mumps", "", "mumps virus,mumpsvirus", "mumps"),
        .init("Pertussis", "5247005", "bordetella pertussis,b pertussis", "pertussis"),
        .init("Poliomyelitis", "", "poliovirus", "polio,poliomyelitis"),
        .init("Rubella", "", "rubella virus,rotelnvirus", "rubella,roteln"),
        .init(
            "Tuberculosis", "113861009", "mycobacterium tuberculosis,m tuberculosis",
            "tuberculosis,tuberkulose,mtb,mycobacterium bovis,m bovis,acid fast bacilli,afb",
            culture: "543-9"),
        .init(
            "Typhoid or paratyphoid fever", "5595000",
            "salmonella typhi,salmonella paratyphi,salmonella enterica serovar typhi,s typhi",
            "typhi,paratyphi,typhoid,paratyphoid"),
        .init(
            "Salmonellosis", "27268008 50136005 73525009 110378009",
            "salmonella,salmonellen,s enteritidis,s typhimurium", "salmonellae,salmonellosis",
            culture: "625-4"),
    ]

    private init(
        _ disease: String, _ snomed: String, _ names: String, _ hints: String, tests: String = "",
        culture: String? = nil
    ) {
        self.culture = culture
        self.disease = disease
        codes = [CodeList.Code](snomed: snomed, icd10: "", loinc: tests)
        self.names = names.split(separator: ",").map { ResultWords.words(String($0)) }
        self.hints = hints.split(separator: ",").map { ResultWords.words(String($0)) }
    }

    /// Where some words first name it.
    func place(in words: [String]) -> Range<Int>? {
        for name in names + hints {
            if let start = words.indices.first(where: { words[$0...].starts(with: name) }) {
                return start..<start + name.count
            }
        }
        return nil
    }
}
