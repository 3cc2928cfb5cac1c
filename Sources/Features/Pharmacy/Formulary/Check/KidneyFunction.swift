import Foundation

/// Estimates of the glomerular filtration rate in mL/min/1.73 m², from creatinine in mg/dL.
enum KidneyFunction {
    /// CKD-EPI 2021 (Inker and others, NEJM 385:1737).
    static func adult(creatinine: Double, years: Double, isFemale: Bool) -> Double {
        let ratio = creatinine / (isFemale ? 0.7 : 0.9)
        let exponent = ratio > 1 ? -1.2 : isFemale ? -0.241 : -0.302
        return 142 * pow(ratio, exponent) * pow(0.9938, years) * (isFemale ? 1.012 : 1)
    }

    /// Bedside Schwartz (JASN 20:629).
    static func child(creatinine: Double, cm: Double) -> Double { 0.413 * cm / creatinine }
}
