/// Sets a manual sensitivity label in a resource's `meta.security`.
package enum SensitivityMark {
    /// The resource labelled with exactly these classes, overriding the rules and its sources.
    /// Unrelated security labels are kept.
    ///
    /// - Parameter codes: names of classes.
    package static func bytes(
        of resource: JSONView, as codes: [String]
    ) throws(Edits.Failure) -> [UInt8] {
        let former = resource["meta"]?["security"]
        var labels = former?.elementsOrSelf.filter(isOther).map { Array($0.rawBytes) } ?? []
        labels.append(coding("v3-ActCode", "DECLASSIFYLABEL"))
        for code in codes {
            labels.append(coding(code == "r" ? "v3-Confidentiality" : "v3-ActCode", code))
        }
        let list = Array("[".utf8) + labels.joined(separator: ",".utf8) + Array("]".utf8)
        let member = Array(#""security":"#.utf8) + list
        let edit: (place: Int, deleted: Int, inserted: [UInt8])
        if let former {
            edit = (former.range.lowerBound, former.range.count, list)
        } else if let meta = resource["meta"], meta.kind == .object {
            let isEmpty = meta.members.first { _ in true } == nil
            edit = (meta.range.lowerBound + 1, 0, member + Array((isEmpty ? "" : ",").utf8))
        } else {
            // `resourceType` always follows, so the trailing comma is safe.
            let meta = Array(#""meta":{"#.utf8) + member + Array("},".utf8)
            edit = (resource.range.lowerBound + 1, 0, meta)
        }
        return try Edits.apply(
            [
                Edit(
                    offset: edit.place - resource.range.lowerBound, deleted: edit.deleted,
                    inserted: edit.inserted)
            ], to: Array(resource.rawBytes))
    }

    private static func coding(_ system: String, _ code: String) -> [UInt8] {
        let url = "http://terminology.hl7.org/CodeSystem/\(system)"
        return Array(#"{"system":"\#(url)","code":"\#(self.code(of: code))"}"#.utf8)
    }

    /// The HL7 code of a class.
    package static func code(of name: String) -> String {
        name == "sud" ? "ETH" : name.uppercased()
    }

    /// Whether a security label is unrelated to sensitivity.
    private static func isOther(_ label: JSONView) -> Bool {
        guard !SensitivityLabel.isDeclassified(label) else { return false }
        guard let system = label["system"]?.string, let code = label["code"]?.string else {
            return true
        }
        return SensitivityTable.shared[system]?.classes(of: code).isEmpty ?? true
    }
}
