using Orchestrator.Client.Commands.Services;
using Orchestrator.Client.Commands.Stacks.Backups;
using Orchestrator.Client.Commands.Stacks.Paths;
using Orchestrator.Client.Stacks;
using Orchestrator.Core.Names;

namespace Orchestrator.Client.Commands.Stacks;

/// <summary>A deployment's dry run: diffs the plan with the cluster into steps, and resolves image tags.</summary>
internal static class StackPreview
{
    /// <exception cref="CliException">the files conflict with objects that the stack does not own</exception>
    public static async Task<NamespaceStep> CreateAsync(
        Invocation run, StackPlan plan, bool prunes, CancellationToken ct)
    {
        plan = await LegacyHostAccess.OmitAsync(run, plan, ct);
        plan = await StackPaths.KeepSourcesAsync(run, plan, ct);
        var state = await StackState.ReadAsync(run, plan, prunes, ct);
        plan = await LegacyAliases.OmitAsync(run, plan, state, ct);
        var steps = StackSteps.Diff(plan, state, prunes);
        ServiceUpdateCalls.Warn(run, RenamedData.Check(plan, state, steps));
        var disabled = state.Services.Select(item => item.Spec.Name!).Where(plan.DisabledServices.Contains);
        foreach (var kept in prunes ? disabled : [])
            run.Error.WriteLine($"Warning: service {kept} is neither updated nor pruned, because its profile is not "
                + $"enabled. To remove it, run: swarmnet service rm {kept}");
        steps = steps with { AbsolutePaths = await AbsolutePaths.FindAsync(run, steps, ct) };
        await OneShotRetries.AddAsync(run, steps, ct);
        return new(run, plan, await CheckAsync(run, plan, state, steps, ct));
    }

    /// <returns>the steps with their images resolved</returns>
    /// <inheritdoc cref="CreateAsync"/>
    public static async Task<StackSteps> CheckAsync(
        Invocation run, StackPlan plan, StackState state, StackSteps steps, CancellationToken ct)
    {
        var conflicts = StackConflicts.Of(plan, state, steps)
            .ToLookup(problem => problem.IsError, problem => problem with { Text = run.Hints.Apply(problem.Text) });
        ComposeFiles.Warn(run, conflicts[false]);
        if (conflicts[true].Any())
            throw ComposeFiles.ErrorOf(ExitCode.NotFound, [.. conflicts[true]], plan.IsFromManifests);
        await BackupConflicts.CheckAsync(run, plan, state, steps, ct);
        // Versions before 0.4 ignore the label.
        if (plan.Services.Any(service => service.Spec.Labels?.ContainsKey(WorkloadLabels.PullSecrets) == true)
            && await run.Api.GetFeaturesAsync(ct) is not { Format: >= Formats.DataSafety })
            run.Error.WriteLine("Warning: imagePullSecrets take effect only when the managers are upgraded. Until "
                + "then, deploy through an upgraded manager, or with --with-registry-auth.");
        return await MapServicesAsync(plan, steps, step => StackImages.ResolveAsync(run, step, ct));
    }

    /// <exception cref="CliException">lists the errors of all services</exception>
    public static async Task<StackSteps> MapServicesAsync(
        StackPlan plan, StackSteps steps, Func<ServiceStep, Task<ServiceStep>> map)
    {
        var services = ImmutableArray.CreateBuilder<ServiceStep>(steps.Services.Length);
        var errors = new List<ComposeProblem>();
        var exitCode = ExitCode.Ok;
        foreach (var (planned, step) in plan.Services.Zip(steps.Services))
            try
            {
                services.Add(await map(step));
            }
            catch (CliException e) when (e.ExitCode is ExitCode.Failed or ExitCode.NotFound or ExitCode.Conflict)
            {
                errors.Add(new(planned.Location, $"{StackConflicts.SubjectOf(planned)}: {e.Message}", IsError: true));
                exitCode = exitCode == ExitCode.Ok ? e.ExitCode : exitCode;
            }
        return errors.Count > 0
            ? throw ComposeFiles.ErrorOf(exitCode, errors, plan.IsFromManifests)
            : steps with { Services = services.ToImmutable() };
    }
}
