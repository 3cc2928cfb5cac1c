/// A group of diagnoses and complaints that is counted each day.
enum Syndrome: String, Codable, CaseIterable, Sendable {
    case influenzaLike = "influenza-like"
    case respiratory, gastrointestinal, rash, fever, neurological

    var title: String {
        self == .influenzaLike
            ? "Influenza-like illness" : rawValue.prefix(1).uppercased() + rawValue.dropFirst()
    }

    var codes: CodeList {
        let codes: [CodeList.Code] =
            switch self {
            case .influenzaLike:
                .init(
                    snomed: "95891005 6142004 442438000 840539006 840544004",
                    icd10: "J09 J10 J11 U07.1 U07.2")
            case .respiratory:
                .init(
                    snomed: "82272006 54150009 195662009 444814009 10509002 233604007 49727002",
                    icd10: "J00 J01 J02 J03 J04 J05 J06 J12 J13 J14 J15 J16 J18 J20 J21 J22 R05")
            case .gastrointestinal:
                .init(
                    snomed: "25374005 111843007 62315008 422400008 249497008 16932000 63650001 "
                        + "302231008",
                    icd10: "A00 A01 A02 A03 A04 A05 A06 A07 A08 A09 R11 R19.7")
            case .rash:
                .init(
                    snomed: "271807003 49882001 14189004 36653000 38907003 359814004",
                    icd10: "B01 B04 B05 B06 B08 B09 R21")
            case .fever: .init(snomed: "386661006", icd10: "R50")
            case .neurological:
                .init(
                    snomed: "7180009 45170000 23511006 398102009",
                    icd10: "A39 A80 A83 A84 A85 A86 A87 G00 G03 G04")
            }
        return CodeList(included: codes)
    }
}
