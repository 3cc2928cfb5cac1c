package import HTTPTypes

extension HTTPFields {
    /// What the subscript gives, without its cost of joining where there is one line or none.
    package func value(_ name: HTTPField.Name) -> String? {
        let sought = name.canonicalName
        var found: String?
        for index in indices {
            let other = self[index].name.canonicalName
            guard other.utf8.count == sought.utf8.count, other == sought else { continue }
            guard found == nil else { return self[name] }
            found = self[index].value
        }
        return found
    }

    /// Adds a field, or replaces those of its name.
    package mutating func set(_ field: HTTPField) {
        if value(field.name) == nil { append(field) } else { self[fields: field.name] = [field] }
    }
}
