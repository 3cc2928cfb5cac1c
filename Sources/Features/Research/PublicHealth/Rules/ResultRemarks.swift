import CairnKit

/// What is written beside a result's value, which may put the value in doubt.
struct ResultRemarks {
    /// Its notes, and a report's narrative unless that only repeats its members.
    let notes: [String]
    private let conclusion: [String]

    private static let retracting = ResultWords.phrases(
        "false,contamination,contaminated,contaminant,disregard,falsch,kontamination")
    /// These name a disease without saying anything about the specimen.
    private static let stock = ResultWords.phrases(
        "does not rule out,culture includes,test detects,for the detection of,immune to")

    init(_ result: JSONView) {
        let isRepeated = result["text"]?["status"]?.string == "generated" && result["result"] != nil
        let isRead = result.resourceType == "DiagnosticReport" && !isRepeated
        let markup: String? = isRead ? result["text"]?["div"]?.string : nil
        let narrative = [markup].compactMap { $0?.replacing(#/<[^>]*>/#, with: " ") }
        notes = result.items("note").compactMap { $0["text"]?.filled } + narrative
        conclusion = ResultWords.texts(result["conclusion"])
    }

    /// The sentences of its notes that are neither denials nor stock phrases.
    var claims: [ResultSentence] {
        notes.flatMap(ResultSentence.all).filter { sentence in
            let text = sentence.words.joined(separator: " ")
            let isStock = Self.stock.contains { text.contains($0) } && !sentence.hasFinding
            return sentence.mayAffirm || !sentence.isDenial && !isStock
        }
    }

    var retracts: Bool {
        !Self.retracting.isDisjoint(with: (notes + conclusion).flatMap(ResultWords.words))
    }

    func opposes(_ sign: ResultSign) -> Bool {
        let sentences = (notes + conclusion).flatMap(ResultSentence.all)
        guard sign == .negative else { return retracts || sentences.contains(where: \.hasNegative) }
        return retracts || sentences.contains { $0.hasFinding || $0.words.contains("positive") }
    }
}
