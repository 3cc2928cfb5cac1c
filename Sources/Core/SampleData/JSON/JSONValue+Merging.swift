import FHIR

extension JSONValue {
    /// The object with the members of `changes` replaced in place or appended.
    func merging(_ changes: JSONValue) -> JSONValue {
        guard case .object(var object) = self, case .object(let changed) = changes else {
            return self
        }
        for (name, value) in changed.members { object[name] = value }
        return .object(object)
    }
}
