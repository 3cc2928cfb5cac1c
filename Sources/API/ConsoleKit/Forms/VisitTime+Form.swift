package import ClinicalModel
import Localization
import RecordStore

/// Asks whether an entry belongs to a visit of an earlier day.
extension VisitTime {
    /// The field of the question. Its value is the visit's id, or another answer.
    package static let fieldName = "belongs"

    private static let today = "today"
    private static let ongoing = "ongoing"

    /// `nil` if the entry takes the present time.
    package var question: Field? {
        guard let past, let id = past.visit?.fhirID else { return nil }
        var options: [Field.Option] = [
            (id, localized("The visit of \(Local.date(past.text))")),
            (Self.today, localized("Today, outside that visit")),
        ]
        if mayGoOn {
            options.append((Self.ongoing, localized("Today, in that visit: it is still under way")))
        }
        return Field(
            Self.fieldName, localized("Which day does this belong to?"), .radio(options),
            isRequired: isLeftOpen,
            hint: isLeftOpen ? localized("Close that visit if it is over.") : "",
            initial: isLeftOpen ? "" : id)
    }

    /// A form's fields after the question, if there is one. The field `time` then starts empty,
    /// because the answer gives its value.
    package func asking(before fields: [Field]) -> [Field] {
        guard let question else { return fields }
        return [question]
            + fields.map { field in
                guard field.name == "time" else { return field }
                return Field(
                    field.name, field.label, field.kind,
                    hint: localized("If empty, the visit's time or the present, as chosen above."))
            }
    }

    /// The time of the entry that a form holds.
    ///
    /// - Throws: `FormError` if the question is open, or its answer names a visit that is not.
    package func entryTime(_ values: FormValues) throws -> EntryTime {
        guard let answer = values[Self.fieldName] else {
            guard !isLeftOpen else {
                throw FormError(Self.fieldName, localized("Choose an option."))
            }
            return past ?? present
        }
        if answer == Self.today { return past == nil ? present : EntryTime(nowMs: present.ms) }
        if answer == Self.ongoing, mayGoOn { return present }
        guard let past, answer == past.visit?.fhirID else {
            throw FormError(
                nil,
                localized(
                    "That visit was closed or changed. If you save again, this is dated today.")
            )
        }
        return past
    }
}
