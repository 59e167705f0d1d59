using Orchestrator.Control.Store;
using Orchestrator.Core.Serialization;
using Orchestrator.Tests.Unit.Simulation.Raft;
using static Orchestrator.Tests.Unit.Simulation.Cluster.Deployments.StackVersion;

namespace Orchestrator.Tests.Unit.Simulation.Cluster.Deployments;

/// <summary>A deployment or rollback stores the versions that the user has requested, and changes nothing else.
/// </summary>
internal sealed class ScopeChecker(CommandLog commands, ICollection<string> effects)
{
    private const string Requested = "a command stores the requested versions";
    private const string Single = "a deployment of single services changes no others";

    /// <summary>The last command has named its services, and has not joined a deployment that prunes.</summary>
    private bool _keepsAllServices;

    public void Committed(StateSnapshot before, StateSnapshot after)
    {
        switch (commands.Between(before, after)?.Command)
        {
            case Command.Deploy deploy:
                _keepsAllServices = deploy.Only is not null && !JoinsActiveDeployment(before, after);
                CheckDeployment(before, after, deploy);
                break;
            case Command.RollBack rollback:
                _keepsAllServices = false;
                CheckRollback(before, after, rollback);
                break;
        }
        foreach (var service in _keepsAllServices ? new ViewChanges(before, after).Services.Deleted : [])
            SafetyViolation.Unless(false, Single, () => $"{service.Spec.Name} is pruned");
    }

    private static StackRevision? Newest(StateSnapshot state) =>
        state.All(StoredKinds.StackRevisions).Values.LastOrDefault();

    /// <summary>Identical deployments share one outcome.</summary>
    private static bool JoinsActiveDeployment(StateSnapshot before, StateSnapshot after) =>
        Newest(before) is { Deployment.IsActive: true } active && active.Number == Newest(after)!.Number;

    /// <summary>A command does not write a service that has the requested version. A concurrent command that changes
    /// this service therefore counts as the later one, and <see cref="OutcomeChecker"/> forbids a false success.</summary>
    private void RequireVersions(StateSnapshot before, StateSnapshot after, IEnumerable<ServiceSpec> specs)
    {
        foreach (var spec in specs)
            SafetyViolation.Unless(
                after.ServiceNamed(spec.Name) is { } stored
                && (Inputs.Of(stored.Spec).IsSameVersion(Inputs.Of(spec)) || WasChangedConcurrently(stored)),
                Requested, () => $"{spec.Name} does not get {Inputs.Of(spec)}");

        bool WasChangedConcurrently(Service service) =>
            before.Revision(service.Id, service.Revision)?.Meta.Version > commands.Between(before, after)!.DecidedAt;
    }

    private void CheckDeployment(StateSnapshot before, StateSnapshot after, Command.Deploy deploy)
    {
        var covered = deploy.Specs.Where(spec => deploy.Covers(spec.Name)).ToList();
        RequireVersions(before, after, covered.Select(spec => With(spec, one => one with { Image = ImageFor(spec) })));
        if (deploy.Source is { } source)
            CheckPromotion(source, deploy, covered);
        var awaited = Newest(after)!.Deployment!.Services;
        var changesNoSpec = new ViewChanges(before, after).Services.Written.All(one => before.Service(one.Id)?.Revision == one.Revision);
        // It only renews a build or the baseline of rules, or records another command's change before the leader does.
        var isUpToDate = (Newest(before)?.Meta.Version == Newest(after)!.Meta.Version || Newest(after)!.IsExternal)
            && Newest(after)!.Deployment!.State == DeploymentState.Succeeded;
        // It has found nothing to deploy, so it counts as earlier than the concurrent command that added this revision.
        var isEarlier = Newest(before)?.Meta.Version == Newest(after)!.Meta.Version
            && Newest(after)!.Meta.Version > commands.Between(before, after)!.DecidedAt;
        foreach (var spec in changesNoSpec && (isUpToDate || isEarlier) ? [] : covered)
            SafetyViolation.Unless(awaited.Contains(spec.Name), Requested, () => $"{spec.Name} is not awaited");
        if (deploy.Only is not { } named)
            return;
        foreach (var service in new ViewChanges(before, after).Services.Written)
            SafetyViolation.Unless(
                deploy.Covers(service.Spec.Name) || (before.Service(service.Id) is { } old
                    && old.Revision == service.Revision && Canonical.Same(old.Spec, service.Spec)),
                Single, () => $"{service.Spec.Name} is changed");
        foreach (var service in new ViewChanges(before, after).Services.Deleted)
            SafetyViolation.Unless(false, Single, () => $"{service.Spec.Name} is removed");
        effects.Add($"single services {(deploy.Covers(Migration) ? "with" : "without")} the migration");
        if (!named.Contains(Migration) && deploy.Covers(Migration))
            effects.Add("single service awaits the migration");
        if (after.Services.Values.Any(service => deploy.Specs.All(spec => spec.Name != service.Spec.Name)))
            effects.Add("single services keep an orphan");

        // Without a build, the managers choose among the stack's earlier images.
        string ImageFor(ServiceSpec spec) => (deploy.Source?.ServiceNamed(spec.Name)?.Spec
            ?? (deploy.OmitsBuild && spec.Name != Database ? after.ServiceNamed(spec.Name)?.Spec : null)
            ?? spec).Template.Container.Image;
    }

    /// <summary>A service that is being updated has no single image that runs.</summary>
    private void CheckPromotion(StateSnapshot source, Command.Deploy deploy, List<ServiceSpec> covered)
    {
        var services = covered.Where(spec => spec.Name != Migration).Select(spec => source.ServiceNamed(spec.Name));
        foreach (var service in services.OfType<Service>())
            SafetyViolation.Unless(
                source.TasksOf(service.Id).Values
                    .Where(task => task is { Status.State: TaskState.Running, Desired: TaskState.Running })
                    .All(task => Inputs.Of(source.SpecOf(task)).Image == Inputs.Of(service.Spec).Image),
                Requested, () => $"{service.Spec.Name} runs another image than the promoted one");
        effects.Add($"promotion of {(deploy.OmitsBuild ? "builds" : "tags")}");
        if (deploy.Only is not null)
            effects.Add("promotion of single services");
    }

    private void CheckRollback(StateSnapshot before, StateSnapshot after, Command.RollBack rollback)
    {
        RequireVersions(before, after, rollback.Target.Services.Select(service => service.Spec));
        if (rollback.NamesTarget)
            effects.Add($"rollback --to: {(rollback.Target.HasSucceeded ? "successful" : "unsuccessful")} revision");
    }
}
