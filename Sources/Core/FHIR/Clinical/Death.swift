/// What one Patient says of a death. A person may have several Patients, so ask
/// `PatientHistory.death` or `AccessControl.isDeceased` whether she has died.
package struct Death: Equatable, Sendable {
    /// As written; `nil` if it is unknown.
    package let time: String?

    /// A death of which no Patient gives the date.
    package static let undated = Death(time: nil)

    private init(time: String?) { self.time = time }

    /// `nil` unless the Patient records one.
    package init?(of patient: JSONView) {
        time = patient["deceasedDateTime"]?.filled
        guard time != nil || patient["deceasedBoolean"]?.bool == true else { return nil }
    }

    /// The date, which may be only a year or a month.
    package var day: String? { time.map { String($0.prefix("2000-01-01".count)) } }
}
