using Orchestrator.Client.Commands.Stacks.Backups;
using Orchestrator.Client.Commands.Stacks.Paths;
using Orchestrator.Client.Stacks;
using Orchestrator.Client.StoredData;

namespace Orchestrator.Client.Commands.Stacks;

/// <summary>A deployment's dry run: lists the changes from the cluster to the plan, and resolves image tags.</summary>
internal static class StackPreview
{
    /// <param name="builtVolumes">see <see cref="ComposeTranslation"/></param>
    /// <exception cref="CliException">the files conflict with objects that the stack does not own</exception>
    public static async Task<NamespaceDeploy> CreateAsync(
        Invocation cli, StackPlan plan, bool prunes, bool isDryRun, Func<string, IReadOnlyList<string>?> builtVolumes,
        CancellationToken ct)
    {
        plan = await IgnoredHostAccessKeys.OmitAsync(cli, plan, ct);
        plan = await StackPaths.ResolveMountsAsync(cli, plan, ct); // decides how each project path is mounted
        var state = await StackState.ReadAsync(cli, plan, prunes, ct);
        if (isDryRun)
            state = ComposeNetworks.OmitInPreview(cli, plan, state);
        var changes = StackChanges.Diff(plan, state, prunes);
        foreach (var change in changes.Services)
            foreach (var name in UnsetVariables(change))
                cli.Error.WriteLine($"Warning: service {change.Name} loses its variable {name}, which is not set here");
        var disabled = state.Services.Select(item => item.Spec.Name!).Where(plan.DisabledServices.Contains);
        foreach (var kept in prunes ? disabled : [])
            cli.Error.WriteLine($"Warning: service {kept} is neither updated nor pruned, because its profile is not "
                + $"enabled. To remove it, run: swarmnet service rm {kept}");
        var orphans = changes.WithPruning(plan, state).Removed.Select(service => service.Spec.Name).ToList();
        // Swarm mode is silent, and its users deploy one stack from several files in turn.
        if (!prunes && plan.Semantics == Semantics.Compose && orphans.Count > 0)
            cli.Error.WriteLine("Warning: these services are not in the files, and stay as they are: "
                + $"{string.Join(", ", orphans)}. To remove them, add --prune");
        await AbsoluteFolders.AllowCreationAsync(cli, changes, ct);
        var isOnNode = StackPaths.IsOnDaemonHost(cli, plan.Folder);
        var projectFiles = await ProjectFileDigests.OfOneShotsAsync(cli.Context, isOnNode, changes, ct);
        changes = changes with { ProjectFiles = projectFiles };
        changes = await CheckAsync(cli, plan, state, changes, ct);
        var translation = plan.Semantics == Semantics.Compose
            ? new ComposeTranslation(cli, plan, changes, builtVolumes)
            : null;
        await (translation?.ApplyAsync(ct) ?? Task.CompletedTask);
        await new AbandonedData(cli, plan, changes).CheckAsync(translation, ct);
        cli.Warn(RenamedData.Check(plan, state, changes)); // a rename may abandon a volume's data
        await AddressPorts.WarnAsync(cli, changes, ct);
        return new(cli, plan, changes);
    }

    /// <returns>the changes with their images resolved</returns>
    /// <inheritdoc cref="CreateAsync"/>
    public static async Task<StackChanges> CheckAsync(
        Invocation cli, StackPlan plan, StackState state, StackChanges changes, CancellationToken ct)
    {
        var conflicts = StackConflicts.Of(plan, state, changes)
            .ToLookup(problem => problem.IsError, problem => problem with { Text = cli.Hints.Apply(problem.Text) });
        ComposeFiles.Warn(cli, conflicts[false]);
        if (conflicts[true].Any())
            throw ComposeFiles.ErrorOf(ExitCode.NotFound, [.. conflicts[true]], plan.IsFromManifests);
        await BackupConflicts.CheckAsync(cli, plan, state, changes, ct);
        changes = await MapServicesAsync(plan, changes, change => StackImages.ResolveAsync(cli, change, ct));
        StackImages.WarnOfHiddenTags(cli, plan, changes);
        StackImages.AdviseBuilds(cli, plan, changes);
        return changes;
    }

    /// <exception cref="CliException">lists the errors of all services</exception>
    public static async Task<StackChanges> MapServicesAsync(
        StackPlan plan, StackChanges changes, Func<ServiceChange, Task<ServiceChange>> map)
    {
        var services = ImmutableArray.CreateBuilder<ServiceChange>(changes.Services.Length);
        var errors = new List<ComposeProblem>();
        var exitCode = ExitCode.Ok;
        foreach (var (planned, change) in plan.Services.Zip(changes.Services))
            try
            {
                services.Add(await map(change));
            }
            catch (CliException e) when (e.ExitCode is ExitCode.Failed or ExitCode.NotFound or ExitCode.Conflict)
            {
                errors.Add(new(planned.Location, $"{StackConflicts.SubjectOf(planned)}: {e.Message}", IsError: true));
                exitCode = exitCode == ExitCode.Ok ? e.ExitCode : exitCode;
            }
        return errors.Count > 0
            ? throw ComposeFiles.ErrorOf(exitCode, errors, plan.IsFromManifests)
            : changes with { Services = services.ToImmutable() };
    }

    /// <summary>The deployed variables that the files pass through, but that this client lacks. In the desired spec,
    /// such a variable is a bare NAME without "=", so the deployed names can be compared with whole entries.</summary>
    private static IEnumerable<string> UnsetVariables(ServiceChange change) =>
        (change.Current?.Spec.TaskTemplate?.ContainerSpec?.Env ?? []).Select(entry => entry.Split('=', 2))
            .Where(pair => pair.Length == 2).Select(pair => pair[0])
            .Intersect(change.Desired.TaskTemplate!.ContainerSpec!.Env ?? []);
}
