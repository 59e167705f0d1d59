using System.Text.Json.Nodes;
using Orchestrator.Core.Access;
using Orchestrator.Core.Names;
using Orchestrator.Manager.Api.Engines;
using Orchestrator.Manager.Api.Services;
using Orchestrator.Manager.Api.TaskAccess;

namespace Orchestrator.Manager.Api.Logs;

/// <summary>Only a caller who may run a command of <c>exec --new</c> may read its output, because such a command often
/// prints variables and secrets.</summary>
internal static class CommandOutput
{
    private const string Reason = $"the output of {OneOffLabels.Feature} needs the permission to run the command";

    private static readonly Permission Exec = new(Verb.Create, TaskAccessEndpoints.ExecKind);
    private static readonly Permission CreateService = new(Verb.Create, "service");

    public static bool IsOutputOf(ServiceSpec spec) => spec.Labels.ContainsKey(OneOffLabels.Detached);

    public static bool MayRead(ManagerContext manager, Service service) =>
        !IsOutputOf(service.Spec) || DenialOf(manager, service.Id, service.Spec.Name) is null;

    /// <param name="spec">of the service, or of one of its tasks</param>
    /// <exception cref="ApiException">the service runs a command that the caller may not run</exception>
    public static void Require(ManagerContext manager, ServiceId service, ServiceSpec spec)
    {
        if (IsOutputOf(spec) && DenialOf(manager, service, spec.Name) is { } denial)
            throw denial;
    }

    /// <summary>Checks an engine's container. A worker has no state, and a container may outlive its task, so a job's
    /// container is also recognized by its name and its disabled health check.</summary>
    /// <param name="manager">null on a worker</param>
    /// <param name="inspected">null if the container does not exist</param>
    /// <exception cref="ApiException">the container runs a command that the caller may not run</exception>
    public static void Require(Caller caller, ManagerContext? manager, JsonNode? inspected)
    {
        var config = inspected.Field("Config");
        var labels = config.Field("Labels");
        var name = labels.Text("com.docker.swarm.service.name");
        if (manager is { Store.Current: var state } && state.Tasks.GetValueOrDefault(labels.Text(LabelNames.TaskId))
            is { } task)
        {
            var spec = state.SpecOf(task);
            Require(manager.For(caller.In(Namespaces.FromStored(spec.Namespace)), Exec), task.ServiceId, spec);
        }
        else if (OneOffNames.IsJob(name) && config.Field("Healthcheck").Texts("Test") is ["NONE"]
            && DenialOf(caller.In(labels.Text(LabelNames.Namespace))) is { } denial)
            throw denial;
    }

    /// <summary>The host permissions are those of the services that still exist: the job, and the one that it copies.
    /// </summary>
    /// <param name="service">the service whose log has the output</param>
    /// <returns>null if the caller may read the output</returns>
    public static ApiException? DenialOf(ManagerContext manager, ServiceId service, string name)
    {
        var state = manager.State;
        return DenialOf(manager.Caller) ?? state.Services.Values
            .Where(other => other.Id == service || OneOffNames.IsJobOf(name, other.Spec.Name))
            .Select(other => ServicePrivileges.DenialOf(manager, state, other)).OfType<string>()
            .Select(denial => ApiException.Forbidden($"{denial}, and {Reason}")).FirstOrDefault();
    }

    /// <summary>A writable web UI token creates services through commands.</summary>
    private static ApiException? DenialOf(Caller caller) =>
        caller.Grants.Any(grant => grant.Role == AccessRole.WebUiEditor)
        || Array.Find([Exec, CreateService], permission => !caller.Has(permission)) is not { } missing
            ? null
            : ApiException.Forbidden($"{caller.DenialMessage(missing)}: {Reason}");
}
