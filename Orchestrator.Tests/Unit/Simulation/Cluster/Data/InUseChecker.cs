using Orchestrator.Control.Images;
using Orchestrator.Control.Store;
using Orchestrator.Core.Names;
using Orchestrator.Tests.Unit.Simulation.Raft;

namespace Orchestrator.Tests.Unit.Simulation.Cluster.Data;

/// <summary>Nothing is removed that a service needs, whether or not one of its tasks runs.</summary>
internal sealed class InUseChecker(DataScenario scenario)
{
    private const string Rule = "nothing in use is removed";

    /// <summary>From a push until its deployment is stored.</summary>
    private static readonly TimeSpan DeploymentTime = TimeSpan.FromSeconds(5);

    /// <summary>By <see cref="Volume.RemovalId"/>.</summary>
    private readonly Dictionary<string, StateSnapshot> _decidedOn = new(StringComparer.Ordinal);

    public void Proposed(StateSnapshot state, Transaction transaction)
    {
        foreach (var change in transaction.Changes)
            if (change.Value is Volume { RemovalId.Length: > 0 } copy)
                _decidedOn.TryAdd(copy.RemovalId, state);
    }

    public void Committed(StateSnapshot before, StateSnapshot after)
    {
        foreach (var secret in StateChanges.Deleted(before.Secrets, after.Secrets))
        {
            RequireUnused($"secret {secret.Name}", spec => Names(spec.Template.Container.Secrets, secret));
            // A service may name a pull secret that does not exist, so a change during the request counts as later.
            var decidedOn = scenario.DecidedOn(Table.Secrets, secret);
            RequireUnused($"pull secret {secret.Name}", spec => PullsWith(spec, secret)
                && NeededSpecs(decidedOn).Any(known => PullsWith(known, secret)));
            var isLogin = secret.Name.StartsWith("pull-", StringComparison.Ordinal);
            scenario.Count(isLogin ? Effect.PullSecretRemoved : Effect.SecretRemoved);
        }
        foreach (var config in StateChanges.Deleted(before.Configs, after.Configs))
        {
            RequireUnused($"config {config.Name}", spec => Names(spec.Template.Container.Configs, config));
            scenario.Count(Effect.ConfigRemoved);
        }
        foreach (var network in StateChanges.Deleted(before.Networks, after.Networks))
        {
            RequireUnused(
                $"network {network.Spec.Name}", spec => spec.Template.Networks.Any(one => one.Network == network.Key));
            scenario.Count(Effect.NetworkRemoved);
        }
        // A service that is created during the request counts as later: it gets a new volume.
        foreach (var (old, copy) in StateChanges.Updated(before.Volumes, after.Volumes))
            if (old is { IsActive: true, Lock: not { IsLoading: true } } && copy.RemovalId.Length > 0) // a load is provisional
                RequireUnused($"volume {copy.Name}", spec => Specs.VolumesOf(spec).Contains(copy.Name)
                    && _decidedOn[copy.RemovalId].In(spec.Namespace).ServiceNamed(spec.Name) is not null);
    }

    public void ImageRemoved(string image, DateTimeOffset pushedAt)
    {
        // A push succeeds only once the state lists its image.
        SafetyViolation.Unless(
            scenario.Now - pushedAt > DeploymentTime || !ImageCatalog.Copies(scenario.State).Of(image).Any(), Rule,
            () => $"{image} is being deployed");
        var user = scenario.State.Revisions.Values.FirstOrDefault(kept => kept.Spec.Template.Container.Image == image);
        SafetyViolation.Unless(user is null, Rule, () => $"revision {user!.Key} needs image {image}");
        scenario.Count(Effect.ImagePruned);
    }

    /// <param name="listed">the volumes of which the manager has warned</param>
    public void RemovingNode(Host host, IReadOnlyList<string> listed)
    {
        var stored = scenario.State.VolumesOn(host.Id).Where(copy => copy.IsActive).Select(copy => copy.EngineName);
        foreach (var volume in host.Storage!.Volumes.Values.IntersectBy(stored, volume => volume.Entry.Name))
        {
            if (volume.Content != scenario.Writes.ExpectedIn(volume.Name) && !scenario.ImageVolumes.IsOwed(volume))
                continue;
            scenario.Count(Effect.NodeHadData);
            var shown = Namespaces.Qualify(EngineNames.NamespaceOf(volume.Name), EngineNames.DisplayName(volume.Name));
            SafetyViolation.Unless(listed.Contains(shown), "the manager warns before a node with data is removed", () => $"{volume}");
        }
    }

    private static bool PullsWith(ServiceSpec spec, Secret secret) =>
        spec.Namespace == secret.Namespace
        && spec.Labels.GetValueOrDefault(WorkloadLabels.PullSecrets, "").Split(',').Contains(secret.Name);

    private static bool Names(ImmutableArray<FileReference> files, SecretOrConfig file) =>
        files.Any(one => one.Id == file.Id);

    private void RequireUnused(string subject, Func<ServiceSpec, bool> needs)
    {
        var user = NeededSpecs(scenario.State).FirstOrDefault(needs);
        SafetyViolation.Unless(user is null, Rule, () => $"service {user!.Name} needs {subject}");
    }

    private static IEnumerable<ServiceSpec> NeededSpecs(StateSnapshot state) =>
        state.Services.Values.SelectMany(service => NeededSpecs(state, service));

    private static IEnumerable<ServiceSpec> NeededSpecs(StateSnapshot state, Service service)
    {
        yield return service.Spec;
        if (service.UpdateStatus is { State: UpdateState.Updating or UpdateState.Paused, From: { } fallback })
            yield return state.Revision(service.Id, fallback)!.Spec;
        foreach (var task in state.TasksOf(service.Id).Values)
            if (task.Desired <= TaskState.Complete && task.Status.State <= TaskState.Running)
                yield return state.SpecOf(task);
    }
}
