using Orchestrator.Contracts;
using Orchestrator.Manager.Problems;

namespace Orchestrator.Manager.Api.Doctor;

internal static class FindingMapper
{
    public static FindingDto ToDto(Finding finding) => new()
    {
        Severity = finding.Severity switch
        {
            Severity.Ok => "ok",
            Severity.Warn => "warn",
            Severity.Error => "error",
        },
        Check = finding.Check,
        What = finding.Summary,
        Why = finding.Detail.Length > 0 ? finding.Detail : null,
        Fix = finding.Fix.Length > 0 ? finding.Fix : null,
    };
}
