extension FeatureRoutes {
    static let prescriptions = FeatureRoutes(
        // Refused to a nurse: PrescriptionTests asks as another patient.
        apart: [
            "prescriptionToken", "prescriptionStatus", "cancelPrescription", "dispensePrescription",
            "undoDispense", "prescriptionsPage", "prescriptionPage", "cancelPrescriptionSubmit",
            "prescribeForm", "prescribeFormSubmit", "pharmacyForm", "pharmacyFormSubmit",
            "dispensePage", "undoDispenseSubmit", "checkPrescription", "overrideAlertsSubmit",
            "countersignSubmit", "pharmacyWorklist", "countedStock", "countStock",
            "countedStockForm", "countedStockFormSubmit", "prescriptionSheetPage",
        ])
}
