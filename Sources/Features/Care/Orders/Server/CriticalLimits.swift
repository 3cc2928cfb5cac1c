package import FHIR

/// The catalogue's critical limits for an Observation, for whoever changes its value.
package struct CriticalLimits {
    private let analyte: Analyte
    private let observation: JSONView

    /// `nil` if the catalogue has none for its code and unit.
    package init?(_ observation: JSONView) {
        let quantity = observation.quantity("valueQuantity")
        let units = [quantity?.code, quantity?.unit]
        let analyte = Catalogue.entries.flatMap(\.analytes).first {
            $0.critical.text != nil && observation["code"]?.hasCode([$0.code]) == true
                && (units.contains($0.ucum) || units.contains($0.unit))
        }
        guard let analyte else { return nil }
        (self.analyte, self.observation) = (analyte, observation)
    }

    /// The interpretation that its value calls for and that it lacks, in words.
    package var missingFlag: String? {
        let quantity = observation.quantity("valueQuantity")
        let typed = (quantity?.comparator ?? "") + (quantity?.digits ?? "")
        let critical = Set([Flag.criticalLow, .criticalHigh, .critical].map(\.rawValue))
        guard observation["interpretation"]?.hasCode(critical) != true else { return nil }
        return MeasuredValue(typed).flatMap { analyte.flag($0, in: nil) }?.display
    }
}
