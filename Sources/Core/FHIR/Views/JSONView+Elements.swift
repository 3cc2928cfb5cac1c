/// Reading FHIR elements. An element that is absent or of the wrong kind reads as `nil` or empty.
extension JSONView {
    /// A string that is not empty.
    package var filled: String? { string.flatMap { $0.isEmpty ? nil : $0 } }

    /// A string, number or boolean as text; `nil` for other kinds.
    package var scalarText: String? { string ?? numberText ?? bool.map { String($0) } }

    /// A number without fraction or exponent.
    package var integer: Int? { numberText.flatMap { Int($0) } }

    /// A number, for calculating. To show or store it, use `numberText`, which keeps its digits.
    package var double: Double? { numberText.flatMap { Double($0) } }

    /// The first element of an array, or the value itself.
    package var first: JSONView? { elementsOrSelf.first { _ in true } }

    /// The items of a repeating element, or the one value of another; empty where it is absent.
    package func items(_ name: String) -> [JSONView] {
        self[name].map { Array($0.elementsOrSelf) } ?? []
    }

    /// The strings among an element's items.
    package func strings(_ name: String) -> [String] { items(name).compactMap(\.string) }

    /// The extensions with this URL.
    package func extensions(_ url: String) -> [JSONView] {
        items("extension").filter { $0["url"]?.string == url }
    }

    /// A choice element such as `onset[x]`, with the type in its name: `DateTime`, `Period`.
    package func choice(_ prefix: String) -> (type: String, value: JSONView)? {
        for (key, value) in members where key.utf8.starts(with: prefix.utf8) {
            let type = String(decoding: key.utf8.dropFirst(prefix.utf8.count), as: UTF8.self)
            if type.first?.isUppercase == true { return (type, value) }
        }
        return nil
    }

    /// The `value[x]` element, with its whole name.
    package var choiceValue: (name: String, value: JSONView)? {
        members.first { $0.key.utf8.starts(with: "value".utf8) }
            .map { ($0.key.string ?? "", $0.value) }
    }
}
