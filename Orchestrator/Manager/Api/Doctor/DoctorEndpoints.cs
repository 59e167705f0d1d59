using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Routing;
using Orchestrator.Core.Access;
using Orchestrator.Manager.Api.Backups;
using Orchestrator.Manager.Api.Gateway;
using Orchestrator.Manager.Api.Http;
using Orchestrator.Manager.Api.Nodes;
using Orchestrator.Manager.Api.Plugins;
using Orchestrator.Manager.Api.Volumes;
using Orchestrator.Manager.Api.Volumes.Paths;
using Orchestrator.Manager.Problems;

namespace Orchestrator.Manager.Api.Doctor;

internal sealed class DoctorEndpoints(ApiContext context)
{
    private const int MaxPerKind = 20;

    public void Map(IEndpointRouteBuilder routes)
    {
        routes.MapGet("/swarmnet/v1/doctor", DiagnoseAsync).SkipsReadBarrier().Requires(Verb.Read, "diagnosis");
        routes.MapGet("/swarmnet/v1/problems", ListProblemsAsync).ReportsLossOfQuorum().Requires(Verb.Read, "service");
    }

    private Task ListProblemsAsync(HttpContext http) => Respond.JsonAsync(
        http, ProblemView.Of(context.RequireManager(http), _ => true), WireJson.Default.IReadOnlyListProblemDto);

    private async Task DiagnoseAsync(HttpContext http)
    {
        ErrorOutputFilter.RequireAllNamespaces(http);
        var diagnostics = await context.Node.CollectDiagnosticsAsync(http.RequestAborted);
        var findings = Diagnosis.Of(diagnostics).Select(FindingMapper.ToDto).ToList();
        if (context.Manager is { } manager)
        {
            findings.AddRange(TlsListenerDiagnosis
                .Of(manager.Store.Current, context.TlsPort, context.HasOwnTlsListener, context.TlsError)
                .Select(FindingMapper.ToDto));
            findings.AddRange(ProblemsOf(manager, diagnostics));
            // The checks of domains repeat the problems of routes and certificates.
            var known = findings.Select(finding => finding.What).ToHashSet(StringComparer.Ordinal);
            var advice = await AdviceAsync(manager, http.RequestAborted);
            findings.AddRange(advice.Where(finding => !known.Contains(finding.Summary)).Select(FindingMapper.ToDto));
        }
        else if (diagnostics.Networks is { } networks)
            findings.AddRange(FirewallAdvice.OfWorker(networks).Select(FindingMapper.ToDto));
        var pluginFindings = await PluginDiagnosis.RunAsync(context, context.Manager, http.RequestAborted);
        findings.AddRange(pluginFindings.Select(FindingMapper.ToDto));
        await Respond.JsonAsync(http, findings, WireJson.Default.IReadOnlyListFindingDto);
    }

    private static IEnumerable<FindingDto> ProblemsOf(ManagerContext manager, HostDiagnostics diagnostics)
    {
        var problems = ClusterProblems.Of(manager.Store.Current, manager.Group.Status, manager.Time.GetUtcNow());
        foreach (var kind in problems.Where(problem => !IsCheckedLocally(problem, diagnostics))
            .GroupBy(one => one.KindName))
        {
            foreach (var problem in kind.Take(MaxPerKind))
                yield return FindingMapper.ToDto(problem.Finding) with { Problem = problem.Id };
            if (kind.Skip(MaxPerKind).FirstOrDefault() is { Finding: var omitted })
                yield return FindingMapper.ToDto(new Finding(omitted.Severity, omitted.Check,
                    $"there are {kind.Count()} problems of the kind {kind.Key}",
                    $"only the first {MaxPerKind} are listed", "solve these first, or see the web UI"));
        }
    }

    /// <summary>The host's own finding is newer than its report to the leader.</summary>
    private static bool IsCheckedLocally(Problem problem, HostDiagnostics diagnostics) => problem.Kind switch
    {
        ProblemKind.Quorum => diagnostics.Group is not null,
        _ when problem.Node?.Id != diagnostics.Node.NodeId => false,
        ProblemKind.Engine or ProblemKind.Memory => true,
        ProblemKind.Disk => problem.IsCritical,
        ProblemKind.Network => diagnostics.Networks is not null,
        _ => false,
    };

    private static async Task<IEnumerable<Finding>> AdviceAsync(ManagerContext manager, CancellationToken ct)
    {
        var state = manager.Store.Current;
        return
        [
            .. HeartbeatDiagnosis.Of(state.Cluster), .. NetworkDiagnosis.Of(state), .. VolumeDiagnosis.Of(state),
            .. PathDiagnosis.Of(state), .. LabelDiagnosis.Of(state), .. FirewallAdvice.Findings(state),
            .. CaDiagnosis.OfRotation(state), .. await BackupDiagnosis.RunAsync(manager, state, ct),
            .. await DomainDiagnosis.RunAsync(manager, state, state.Services.Values, ct), .. DrainDiagnosis.Of(state),
        ];
    }
}
