package import ClinicalModel
package import FHIR
import Localization

extension Dosage {
    /// The fields that `init(_:isRequired:)` reads.
    ///
    /// - Parameter resource: a MedicationRequest or MedicationStatement to start from.
    package static func fields(from resource: JSONView? = nil) -> [Field] {
        let old = resource.map(entry(of:))
        let (units, routes, frequencies) = options
        return [
            Field("dose", localized("Dose"), .number(amounts), initial: old?.dose ?? ""),
            choice("doseUnit", localized("Dose unit"), units, old?.unit),
            choice("route", localized("Route"), routes, old?.route),
            choice("frequency", localized("Frequency"), frequencies, old?.frequency),
            Field(
                "asNeeded", localized("Only as needed, at most this often"), .checkbox,
                initial: old?.isAsNeeded == true ? "yes" : ""),
            Field(
                "days", localized("Duration"), .integer(durations, unit: localized("days")),
                hint: localized("Of the whole course. Leave empty for a long-term medicine."),
                initial: old?.days.map { "\($0)" } ?? ""),
            Field(
                "dosage", localized("Directions"),
                hint: localized(
                    "Such as “with food”, or a schedule that the fields above cannot express."),
                initial: old?.directions ?? ""),
        ]
    }

    /// A drop-down list that can be emptied even if it starts with a value.
    private static func choice(
        _ name: String, _ label: String, _ options: [Field.Option], _ initial: String?
    ) -> Field {
        Field(
            name, label, .select(initial == nil ? options : [("", "")] + options),
            initial: initial ?? "")
    }

    /// Reads values that `fields` accepted.
    ///
    /// - Parameter isRequired: false for what a patient reports, who may remember only a part.
    /// - Throws: `FormError` for an incomplete or contradictory dosage.
    package init(_ values: FormValues, isRequired: Bool = true) throws {
        let entry = Entry(
            dose: values["dose"], unit: values["doseUnit"], route: values["route"],
            frequency: values["frequency"], isAsNeeded: values["asNeeded"] != nil,
            days: values["days"].flatMap { Int($0) }, directions: values["dosage"])
        do { try self.init(entry, isRequired: isRequired) } catch {
            throw FormError(error.part.rawValue, error.message)
        }
    }
}
