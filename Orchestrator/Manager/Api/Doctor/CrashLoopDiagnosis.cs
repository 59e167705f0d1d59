using Orchestrator.Control.Services;
using Orchestrator.Control.Store;

namespace Orchestrator.Manager.Api.Doctor;

/// <summary>Reports services whose tasks keep failing. These are warnings, because the cluster itself works.</summary>
internal static class CrashLoopDiagnosis
{
    private const string Check = "services";
    private const int MaxFindings = 20;

    public static IEnumerable<Finding> Of(StateSnapshot state, DateTimeOffset now)
    {
        var findings = state.Services.Values.Select(service => Of(state, service, now)).OfType<Finding>()
            .OrderBy(finding => finding.What, StringComparer.Ordinal).ToList();
        if (findings.Count <= MaxFindings)
            return findings;
        return findings.Take(MaxFindings).Append(new Finding(
            Severity.Warn, Check, $"{findings.Count} services are in a crash loop",
            $"only the first {MaxFindings} are listed", "see which services lack replicas: swarmnet service ls -A"));
    }

    private static Finding? Of(StateSnapshot state, Service service, DateTimeOffset now)
    {
        var reason = state.TasksOf(service.Id).Values.Select(task => ReasonOf(state, task, now))
            .FirstOrDefault(text => text is not null);
        if (reason is null)
            return null;
        var (name, space) = (service.Spec.Name, service.Namespace);
        var (where, flag) = space.Length == 0 ? ("", "") : ($" in namespace {space}", $" --namespace {space}");
        return new Finding(
            Severity.Warn, Check, $"service {name}{where} is in a crash loop", InertText.Of(reason),
            $"see the task's last output: swarmnet explain service {name}{flag}");
    }

    private static string? ReasonOf(StateSnapshot state, ServiceTask task, DateTimeOffset now)
    {
        if (FailingSlot.Of(state, task, now) is { Times: >= Defaults.CrashLoopFailures, Again: not null } slot)
            return $"{state.NameOf(task)} failed {slot.Times} times in a row"
                + (slot.Failed is { } failed ? $": {failed.Status.Error}" : "");
        if (!FailureCauses.IsDegraded(task))
            return null;
        var name = FailureCauses.ContainerOf(task);
        var restarts = task.Status.Containers.FirstOrDefault(one => one.Name == name)?.Restarts ?? task.Status.Restarts;
        return restarts >= Defaults.CrashLoopFailures
            ? $"a container of {state.NameOf(task)} was restarted {restarts} times: {task.Status.Error}"
            : null;
    }
}
