import NodeSupport

/// Access logs for patients, and reports of unusual reads.
package enum AuditReportsFeature: Feature {}
