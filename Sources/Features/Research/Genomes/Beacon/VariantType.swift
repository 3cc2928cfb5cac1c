import CairnKit

/// The values of Beacon's `variantType`.
enum VariantType {
    /// VCF's names, each with its terms in the Sequence Ontology and in EFO. EFO's grades of loss
    /// and gain are missing, because copy numbers are not stored.
    private static let synonyms: KeyValuePairs<String, [String]> = [
        "SNP": ["SNV", "SO:0001483", "SO:0000694"], "MNP": ["MNV", "SO:0002007", "SO:0001013"],
        "INS": ["INSERTION", "SO:0000667"], "INDEL": ["DELINS", "SO:1000032"],
        "DEL": ["DELETION", "SO:0000159", "SO:0001743", "EFO:0030067"],
        "DUP": ["DUPLICATION", "SO:1000035", "SO:0001742", "EFO:0030070"],
        "INV": ["INVERSION", "SO:1000036"], "CNV": ["SO:0001019"], "BND": [],
        "DUP:TANDEM": ["SO:1000173"], "DEL:ME": [], "INS:ME": [], "CNV:TR": [],
    ]
    /// Symbolic alleles of common callers, without the number at the end of `CN0` or `LINE1`.
    private static let symbols = """
        ALU CN CNLOH COMPLEX CPX CTX DUP_TANDEM GAIN HERV HERVK IDUP INVDUP ITX L LINE LOH LOSS \
        MCNV ME MEI NON_REF ROH RPL SGL STR SV SVA TDUP TRA UNK VNTR *
        """.split(separator: " ")
    private static let symbolBytesMax = 40

    /// - Throws: `badRequest` for a type that no variant can match, before it costs any budget.
    static func name(_ text: String) throws -> String {
        let name = text.uppercased()
        if let known = synonyms.first(where: { $0.key == name || $0.value.contains(name) }) {
            return known.key
        }
        if name.count <= symbolBytesMax, symbols.contains(name.replacing(/\d+$/, with: "")[...]) {
            return name
        }
        if let symbol = Bytes(name.utf8).bracketed, (1...symbolBytesMax).contains(symbol.count) {
            return symbol.text
        }
        throw NodeError(
            .badRequest, "variantType \"\(text.prefix(symbolBytesMax))\" is not supported",
            hint: "use \(synonyms.map(\.key).joined(separator: ", ")), EFO:0030067 (loss), "
                + "EFO:0030070 (gain), or a symbolic allele such as <CN0>")
    }

    /// Whether a variant is of a type, or of one of its subtypes.
    static func includes(_ name: String, _ variant: Variant) -> Bool {
        guard let symbol = Bytes(variant.alternate.utf8).bracketed else {
            return name == variant.type
        }
        return (symbol.text.uppercased() + ":").hasPrefix(name + ":")
            || name == "CNV" && ["DEL", "DUP"].contains(variant.type)
    }
}
