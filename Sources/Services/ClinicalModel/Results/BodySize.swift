import CivilTime
package import FHIR

/// A measured weight or length, in kilograms or centimetres.
package struct BodySize {
    package let value: Double
    package let atMs: Int64

    /// LOINC's body weight: unspecified, measured, with and without clothes, and at birth.
    package static let weightCodes = ["29463-7", "3141-9", "8350-1", "8351-9", "8339-4"]
    /// LOINC's body height: unspecified, lying, standing and measured.
    package static let heightCodes = ["8302-2", "8306-3", "8308-9", "3137-7"]
    /// `nil` without a date, an exact number or a known unit.
    package init?(_ observation: JSONView) {
        guard let quantity = observation.quantity("valueQuantity"), quantity.comparator == nil,
            let number = quantity.value, number > 0,
            let converted = ["kg", "cm"].lazy.compactMap({
                Units.convert(number, from: quantity.code ?? quantity.unit ?? "", to: $0)
            }).first,
            let ms = observation.clinicalDate?.timeMs
        else { return nil }
        value = converted
        atMs = ms
    }

    /// The BMI for this weight, to one decimal place. A height that was measured before the age of
    /// 20 is valid for a month.
    package func bodyMassIndex(height: BodySize, born: String?) -> Double? {
        let years = born.flatMap {
            FHIRTime.years(from: $0, to: FHIRTime.date(min(atMs, height.atMs)))
        }
        guard years ?? 0 >= 20 || abs(atMs - height.atMs) <= Duration.days(30).signedMs else {
            return nil
        }
        return (value / height.value / height.value * 100_000).rounded() / 10
    }
}
