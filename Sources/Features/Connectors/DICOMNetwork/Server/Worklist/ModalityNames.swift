/// Reads the modality from the name of an examination.
enum ModalityNames {
    private static let table: [(words: String, modalities: [String])] = [
        ("ct cta ctpa hrct", ["CT"]), ("mr mri mra mrcp mrt resonance", ["MR"]),
        ("us ultrasound ultrasonography sonography sonogram doppler echocardiogram", ["US"]),
        ("x-ray xray xr rx cxr radiograph radiographs radiography", ["DX", "CR"]),
        ("pet positron", ["PT"]), ("spect scintigraphy", ["NM"]), ("mammography mammogram", ["MG"]),
        ("fluoroscopy xrc", ["RF"]), ("dexa dxa", ["BMD"]),
    ]
    private static let byWord = Dictionary(
        uniqueKeysWithValues: table.flatMap { row in
            row.words.split(separator: " ").map { (String($0), row.modalities) }
        })

    /// A name that gives a modality has one of these.
    static let words = byWord.keys.sorted() + ["ray", "tomography"]

    /// Those that would do; none if the name has none, or several as "X-ray before MRI" does.
    static func modalities(in name: String) -> [String] {
        let words = name.lowercased().replacing("computed tomography", with: "ct")
            .replacing(/\bx[ -]rays?/, with: "xr").split { !$0.isLetter && !$0.isNumber }
        let named = Set(words.compactMap { byWord[String($0)] })
        // Hybrid scanners ask under either name.
        let isHybrid =
            named.count == 2 && !named.isDisjoint(with: [["PT"], ["NM"]])
            && !named.isDisjoint(with: [["CT"], ["MR"]])
        return named.count == 1 || isHybrid ? named.joined().sorted(by: >) : []
    }
}
