using Orchestrator.Client.Commands.Scheduling;
using Orchestrator.Client.Commands.Services;
using Orchestrator.Core.Options;

namespace Orchestrator.Client.Commands.Stacks;

/// <summary>Previews each service separately, so only the real request checks rules that span several objects. This
/// replaces the dry run of a deployment that exceeds <see cref="DeploymentDto.MaxBytes"/>, or that the caller may
/// only plan.</summary>
internal static class ServicePreviews
{
    /// <summary>Adds the managers' preview to the planned change of each service in one namespace. If the namespace is
    /// new, <see cref="NamespaceDeploy.ExistingCli"/> sends the requests in the default namespace instead.</summary>
    public static Task<StackChanges> CreateAsync(NamespaceDeploy ns, bool showsValues, CancellationToken ct) =>
        StackPreview.MapServicesAsync(ns.Plan, ns.Changes, async change =>
        {
            if (!ns.IsNew)
                change = await CompareAsync(ns.Cli, change, ns.Changes, showsValues, ct);
            var warnings = change.Diff?.Warnings ?? change.Placement?.Warnings ?? [];
            return change.NeedsApply
                ? change with { Warnings = [.. warnings, .. await AdmissionWarningsAsync(ns, change, ct)] }
                : change;
        });

    private static async Task<IReadOnlyList<string>> AdmissionWarningsAsync(
        NamespaceDeploy ns, ServiceChange change, CancellationToken ct) =>
        (await ns.ExistingCli.Api.ReviewServiceAsync(change.Desired, ns.IsNew ? ns.Name : null, ct)).Warnings;

    private static async Task<ServiceChange> CompareAsync(
        Invocation cli, ServiceChange change, StackChanges changes, bool showsValues, CancellationToken ct)
    {
        var spec = WithExistingObjects(change.Desired, changes);
        try
        {
            if (change.Current is null)
                return change with { Placement = await cli.Api.PlanPlacementAsync(spec, ct, skipsAdmission: true) };
            var diff = await cli.Api.CompareServiceAsync(
                change.Current with { Spec = spec }, skipsAdmission: true, ct, showsValues);
            var omitted = UnpreviewedChanges(change.Desired, changes).ToImmutableArray();
            return change with { Diff = omitted.IsEmpty ? diff : WithChanges(diff, omitted, change.Desired) };
        }
        catch (CliException e) when (MayBeResolvedByOtherChanges(e))
        {
            return change with { PreviewError = e.Message };
        }

        bool MayBeResolvedByOtherChanges(CliException error) => error.ExitCode == ExitCode.Conflict
            ? ConflictsOnlyWithinStack(error, change, changes)
            : error.Status is 400 or 404 && GatewayLacksObjects(spec, changes);
    }

    /// <summary>Gateway labels need a network, and may need a secret. The preview fails if either is missing because
    /// the deployment has yet to create or update it.</summary>
    private static bool GatewayLacksObjects(ServiceSpecDto spec, StackChanges changes) =>
        spec.Labels?.Keys.Any(GatewayRules.DependsOnProxy) == true
        && (spec.TaskTemplate!.Networks is [] // WithExistingObjects has removed the new networks
            || changes.Secrets.Any(secret => secret.Kind != FileChangeKind.None && spec.UsesSecret(secret.Name)));

    private static bool ConflictsOnlyWithinStack(CliException conflict, ServiceChange change, StackChanges changes) =>
        changes.Services.Where(other => other != change).Select(other => other.Name)
            .Concat(changes.Removed.Select(service => service.Spec.Name ?? ""))
            .Any(name => conflict.ConflictsWith.Contains(name, StringComparer.OrdinalIgnoreCase));

    /// <summary>The spec without references to objects that do not exist yet, which managers would reject.</summary>
    private static ServiceSpecDto WithExistingObjects(ServiceSpecDto desired, StackChanges changes)
    {
        var newNetworks = changes.Networks.Select(network => network.Name).ToHashSet(StringComparer.Ordinal);
        var spec = FileIds.Fill(desired, FileIds.Existing(changes.Secrets), FileIds.Existing(changes.Configs));
        spec.TaskTemplate!.Networks =
            [.. (spec.TaskTemplate.Networks ?? []).Where(network => !newNetworks.Contains(network.Target))];
        return spec;
    }

    private static IEnumerable<SpecChangeDto> UnpreviewedChanges(ServiceSpecDto desired, StackChanges changes)
    {
        var newNetworks = changes.Networks.Select(network => network.Name).ToHashSet(StringComparer.Ordinal);
        return (desired.TaskTemplate!.Networks ?? []).Where(network => newNetworks.Contains(network.Target))
            .Select(network => new SpecChangeDto { Field = "TaskTemplate.Networks", After = network.Target })
            .Concat(SecretOrConfigDiffs("TaskTemplate.ContainerSpec.Secrets", desired.SecretNames(), changes.Secrets))
            .Concat(SecretOrConfigDiffs("TaskTemplate.ContainerSpec.Configs", desired.ConfigNames(), changes.Configs));
    }

    private static IEnumerable<SpecChangeDto> SecretOrConfigDiffs(
        string field, IEnumerable<string> names, ImmutableArray<FileChange> changes) =>
        from name in names
        join change in changes on name equals change.Name
        where change.Kind is FileChangeKind.Create or FileChangeKind.Replace
        select new SpecChangeDto
        {
            Field = field,
            Before = change.Kind == FileChangeKind.Replace ? name : null,
            After = change.Kind == FileChangeKind.Replace ? $"{name} with new content" : name,
        };

    /// <summary>A new network, secret or config replaces all tasks, but new content does not rerun a job.</summary>
    private static ServiceChangeDto WithChanges(
        ServiceChangeDto diff, ImmutableArray<SpecChangeDto> omitted, ServiceSpecDto desired)
    {
        var isJob = desired.IsJob();
        var addsObject = omitted.Any(item => item.Before is null); // as opposed to new content for an existing one
        return diff with
        {
            Changes = [.. diff.Changes, .. omitted],
            Replaced = isJob ? 0 : diff.Tasks,
            RunsAgain = isJob && (diff.RunsAgain || addsObject),
        };
    }
}
