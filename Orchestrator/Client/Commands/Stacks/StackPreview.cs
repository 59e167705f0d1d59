using Orchestrator.Client.Commands.Scheduling;
using Orchestrator.Client.Commands.Services;
using Orchestrator.Client.Stacks;

namespace Orchestrator.Client.Commands.Stacks;

/// <summary>Finds out what a deployment would come to. Nothing is changed.</summary>
internal static class StackPreview
{
    private const string Networks = "TaskTemplate.Networks";
    private const string Secrets = "TaskTemplate.ContainerSpec.Secrets";
    private const string Configs = "TaskTemplate.ContainerSpec.Configs";

    /// <exception cref="CliException">the files do not go with what the cluster has, or the managers refuse them
    /// </exception>
    public static async Task<StackSteps> MakeAsync(Invocation run, StackPlan plan, bool prunes, CancellationToken ct)
    {
        plan = await StackPaths.KeepSourcesAsync(run, plan, ct);
        var state = await StackState.ReadAsync(run, plan, prunes, ct);
        return await CheckAsync(run, plan, state, StackSteps.Between(plan, state, prunes), newNamespace: null, ct);
    }

    /// <param name="newNamespace">null unless the stack's namespace is still to be created</param>
    /// <returns>the steps with their images and the managers' responses</returns>
    /// <inheritdoc cref="MakeAsync"/>
    public static async Task<StackSteps> CheckAsync(
        Invocation run, StackPlan plan, StackState state, StackSteps steps, string? newNamespace, CancellationToken ct)
    {
        var conflicts = StackConflicts.Of(plan, state, steps).ToLookup(problem => problem.IsError);
        ComposeFiles.Tell(run, conflicts[false]);
        if (conflicts[true].Any())
            throw ComposeFiles.Refusal(ExitCode.NotFound, [.. conflicts[true]], plan.IsFromManifests);
        RefuseConflicts(plan, [.. StackRoutes.Conflicts(plan, steps)]);
        if (StackConflicts.FilesInUse(state, steps) is [_, ..] used)
            throw StackConflicts.StillNeeded(used);
        await StackAdmission.RequireDriversAsync(run, plan, steps, ct);
        var services = ImmutableArray.CreateBuilder<ServiceStep>(steps.Services.Length);
        var refusals = new List<ComposeProblem>();
        var exitCode = ExitCode.Ok;
        foreach (var (planned, step) in plan.Services.Zip(steps.Services))
            try
            {
                var isBuilt = plan.Services.Any(other =>
                    other.Build is { } build && build.Image == step.Wanted.TaskTemplate?.ContainerSpec?.Image);
                var chosen = await StackImages.ChooseAsync(run, step, isBuilt, ct);
                services.Add(await AskAsync(run, chosen, steps, state.ForeignServices, ct));
            }
            catch (CliException e) when (e.ExitCode is ExitCode.Failed or ExitCode.NotFound or ExitCode.Conflict)
            {
                refusals.Add(StackConflicts.Error(planned, e.Message));
                exitCode = exitCode == ExitCode.Ok ? e.ExitCode : exitCode;
            }
        if (refusals.Count > 0)
            throw ComposeFiles.Refusal(exitCode, refusals, plan.IsFromManifests);
        steps = steps with { Services = services.ToImmutable() };
        RefuseConflicts(plan, [.. StackConflicts.Deadlocks(plan, steps)]);
        return await StackAdmission.ReviewAsync(run, plan, steps, newNamespace, ct);
    }

    private static void RefuseConflicts(StackPlan plan, List<ComposeProblem> conflicts)
    {
        if (conflicts.Count > 0)
            throw ComposeFiles.Refusal(ExitCode.Conflict, conflicts, plan.IsFromManifests);
    }

    /// <summary>The managers look at it as if it were sent.</summary>
    private static async Task<ServiceStep> AskAsync(
        Invocation run, ServiceStep step, StackSteps steps, IReadOnlySet<string>? foreign, CancellationToken ct)
    {
        var known = Known(step.Wanted, steps);
        if (foreign?.Contains(step.Name) == true)
            known.Name = null; // the managers choose one
        try
        {
            if (step.Before is null)
                return step with { Placement = await run.Api.PlanPlacementAsync(known, skipsAdmission: true, ct) };
            var change = DeferredLabels.Restore(
                await run.Api.CompareServiceAsync(step.Before with { Spec = known }, skipsAdmission: true, ct),
                known, step);
            var unknown = Unknown(step.Wanted, steps).ToImmutableArray();
            return step with { Change = unknown.IsEmpty ? change : With(change, unknown, step.Wanted) };
        }
        catch (CliException e) when (e.ExitCode == ExitCode.Conflict && foreign is null && IsOfStack(e, step, steps))
        {
            // A port, say, that the other one is about to give up.
            return step with { InTheWay = e.Message, WaitsFor = [.. e.ConflictsWith] };
        }
    }

    private static bool IsOfStack(CliException conflict, ServiceStep step, StackSteps steps) =>
        steps.Services.Where(other => other != step).Select(other => other.Name)
            .Concat(steps.Removed.Select(service => service.Spec.Name ?? ""))
            .Any(name => conflict.ConflictsWith.Contains(name, StringComparer.OrdinalIgnoreCase));

    /// <summary>The specification without what is not there yet: the managers would refuse it.</summary>
    private static ServiceSpecDto Known(ServiceSpecDto wanted, StackSteps steps)
    {
        var isNew = steps.Networks.Select(network => network.Name).ToHashSet(StringComparer.Ordinal);
        var spec = FileIds.Fill(wanted, FileIds.Before(steps.Secrets), FileIds.Before(steps.Configs));
        spec.TaskTemplate!.Networks =
            [.. (spec.TaskTemplate.Networks ?? []).Where(network => !isNew.Contains(network.Target))];
        return DeferredLabels.Without(spec, wanted, steps);
    }

    private static IEnumerable<SpecChangeDto> Unknown(ServiceSpecDto wanted, StackSteps steps)
    {
        var networks = steps.Networks.Select(network => network.Name).ToHashSet(StringComparer.Ordinal);
        return (wanted.TaskTemplate!.Networks ?? []).Where(network => networks.Contains(network.Target))
            .Select(network => new SpecChangeDto { Field = Networks, After = network.Target })
            .Concat(Files(Secrets, wanted.SecretNames(), steps.Secrets))
            .Concat(Files(Configs, wanted.ConfigNames(), steps.Configs));
    }

    private static IEnumerable<SpecChangeDto> Files(
        string field, IEnumerable<string> names, ImmutableArray<FileStep> steps) =>
        from name in names
        join step in steps on name equals step.Name
        where step.Kind is FileStepKind.Create or FileStepKind.Replace
        select new SpecChangeDto
        {
            Field = field,
            Before = step.Kind == FileStepKind.Replace ? name : null,
            After = step.Kind == FileStepKind.Replace ? $"{name} with new content" : name,
        };

    /// <summary>
    /// Tasks that get another network or file are other tasks. A job does not run again for a new version of a file.
    /// </summary>
    private static ServiceChangeDto With(
        ServiceChangeDto change, ImmutableArray<SpecChangeDto> more, ServiceSpecDto wanted)
    {
        var isJob = wanted.Mode is { ReplicatedJob: not null } or { GlobalJob: not null };
        return change with
        {
            Changes = [.. change.Changes, .. more],
            Replaced = isJob ? 0 : change.Tasks,
            RunsAgain = isJob && (change.RunsAgain || more.Any(one => one.Before is null)),
        };
    }
}
