using Orchestrator.Manager.Api.Common;
using Orchestrator.Manager.Problems;

namespace Orchestrator.Manager.Api.Doctor;

internal static class FindingMapper
{
    public static FindingDto ToDto(Finding finding) => new()
    {
        Severity = Wire.Name(finding.Severity),
        Check = finding.Check,
        What = finding.Summary,
        Why = Wire.OrNull(finding.Detail),
        Fix = Wire.OrNull(finding.Fix),
    };
}
