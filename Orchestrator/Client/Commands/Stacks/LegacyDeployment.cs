using Orchestrator.Client.Commands.Scheduling;
using Orchestrator.Client.Commands.Services;
using Orchestrator.Client.Transport;
using Orchestrator.Core.Names;
using Orchestrator.Core.Options;

namespace Orchestrator.Client.Commands.Stacks;

/// <summary>Deploys a stack to managers before version 0.4, which cannot validate a whole deployment in a dry run. They
/// preview each service separately, so only the real request checks rules that span several objects.</summary>
internal static class LegacyDeployment
{
    /// <returns>the planned steps, with the managers' preview of each service</returns>
    public static Task<StackSteps> PreviewAsync(NamespaceStep ns, CancellationToken ct) =>
        StackPreview.MapServicesAsync(ns.Plan, ns.Steps, async step =>
        {
            if (step.Wanted.Labels?.ContainsKey(RolloutLabels.OnDelete) == true)
                await ns.ExistingRun.Api.RequireFormatAsync(Formats.DataSafety, "the update strategy OnDelete", ct);
            // Resuming a paused update would make these managers promote its canary.
            if (step.Wanted.Labels?.ContainsKey(ServiceOptions.UpdateCanary.Label) == true)
                step = step with { Resumes = false };
            if (!ns.IsNew)
                step = await CompareAsync(ns.Run, step, ns.Steps, ct);
            var warnings = step.Change?.Warnings ?? step.Placement?.Warnings ?? [];
            return step.IsSent
                ? step with { Warnings = [.. warnings, .. await AdmissionWarningsAsync(ns, step, ct)] }
                : step;
        });

    /// <summary>A service that conflicts is retried after the others, and again after pruning.</summary>
    public static async Task SendAsync(IReadOnlyList<StackRequest> requests, Func<StackRequest, Task> send)
    {
        var phases = requests.ToLookup(request => request.Phase);
        var pending = phases[DeploymentPhases.Change].ToList();
        await RetryWhileProgressingAsync(pending, send, throwOnConflict: !phases.Contains(DeploymentPhases.Prune));
        foreach (var request in phases[DeploymentPhases.Prune])
            await send(request);
        await RetryWhileProgressingAsync(pending, send, throwOnConflict: true);
        foreach (var request in phases[DeploymentPhases.Finish])
            await send(request);
    }

    private static async Task RetryWhileProgressingAsync(
        List<StackRequest> pending, Func<StackRequest, Task> send, bool throwOnConflict)
    {
        CliException? conflict = null;
        int pendingBefore;
        do
        {
            pendingBefore = pending.Count;
            foreach (var request in pending.ToList().Where(request => !request.Prerequisites.Any(pending.Contains)))
                try
                {
                    await send(request);
                    pending.Remove(request);
                }
                catch (CliException e) when (request.Body is ServiceSpecDto
                    && e is { ExitCode: ExitCode.Conflict, Code: not ErrorCodes.VersionConflict })
                {
                    conflict = e;
                }
        }
        while (pending.Count < pendingBefore);
        if (throwOnConflict && pending.Count > 0)
            throw conflict!;
    }

    private static async Task<IReadOnlyList<string>> AdmissionWarningsAsync(
        NamespaceStep ns, ServiceStep step, CancellationToken ct)
    {
        var run = ns.ExistingRun;
        // Versions before 0.3 have no plugins.
        var review = await OptionalCall.TryAsync(
            () => run.Api.ReviewServiceAsync(step.Wanted, ns.IsNew ? ns.Name : null, ct),
            e => LegacyErrors.IsUnknownRoute(e, run.Address));
        return review is null ? [] : review.Warnings;
    }

    private static async Task<ServiceStep> CompareAsync(
        Invocation run, ServiceStep step, StackSteps steps, CancellationToken ct)
    {
        var spec = WithExistingObjects(step.Wanted, steps);
        try
        {
            if (step.Before is null)
                return step with { Placement = await run.Api.PlanPlacementAsync(spec, skipsAdmission: true, ct) };
            var change = await run.Api.CompareServiceAsync(step.Before with { Spec = spec }, skipsAdmission: true, ct);
            var omitted = UnpreviewedChanges(step.Wanted, steps).ToImmutableArray();
            return step with { Change = omitted.IsEmpty ? change : WithChanges(change, omitted, step.Wanted) };
        }
        catch (CliException e) when (MayBeResolvedByOtherChanges(e))
        {
            return step with { PreviewError = e.Message };
        }

        bool MayBeResolvedByOtherChanges(CliException error) => error.ExitCode == ExitCode.Conflict
            ? ConflictsOnlyWithinStack(error, step, steps)
            : error.Status is 400 or 404 && NeedsNewObjects(spec, steps);
    }

    /// <summary>Whether gateway labels need a network or secret that the deployment has yet to create or update. Such
    /// labels cannot be omitted from the preview, unlike mounts.</summary>
    private static bool NeedsNewObjects(ServiceSpecDto spec, StackSteps steps) =>
        spec.Labels?.Keys.Any(GatewayRules.DependsOnProxy) == true
        && (spec.TaskTemplate!.Networks is []
            || steps.Secrets.Any(secret => secret.Kind != FileStepKind.None && spec.UsesSecret(secret.Name)));

    private static bool ConflictsOnlyWithinStack(CliException conflict, ServiceStep step, StackSteps steps) =>
        steps.Services.Where(other => other != step).Select(other => other.Name)
            .Concat(steps.Removed.Select(service => service.Spec.Name ?? ""))
            .Any(name => conflict.ConflictsWith.Contains(name, StringComparer.OrdinalIgnoreCase));

    /// <summary>The spec without references to objects that do not exist yet, which managers would reject.</summary>
    private static ServiceSpecDto WithExistingObjects(ServiceSpecDto wanted, StackSteps steps)
    {
        var newNetworks = steps.Networks.Select(network => network.Name).ToHashSet(StringComparer.Ordinal);
        var spec = FileIds.Fill(wanted, FileIds.Existing(steps.Secrets), FileIds.Existing(steps.Configs));
        spec.TaskTemplate!.Networks =
            [.. (spec.TaskTemplate.Networks ?? []).Where(network => !newNetworks.Contains(network.Target))];
        return spec;
    }

    private static IEnumerable<SpecChangeDto> UnpreviewedChanges(ServiceSpecDto wanted, StackSteps steps)
    {
        var networks = steps.Networks.Select(network => network.Name).ToHashSet(StringComparer.Ordinal);
        return (wanted.TaskTemplate!.Networks ?? []).Where(network => networks.Contains(network.Target))
            .Select(network => new SpecChangeDto { Field = "TaskTemplate.Networks", After = network.Target })
            .Concat(FileChanges("TaskTemplate.ContainerSpec.Secrets", wanted.SecretNames(), steps.Secrets))
            .Concat(FileChanges("TaskTemplate.ContainerSpec.Configs", wanted.ConfigNames(), steps.Configs));
    }

    private static IEnumerable<SpecChangeDto> FileChanges(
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

    /// <summary>A new network, secret or config replaces all tasks, but new content does not rerun a job.</summary>
    private static ServiceChangeDto WithChanges(
        ServiceChangeDto change, ImmutableArray<SpecChangeDto> extra, ServiceSpecDto wanted)
    {
        var isJob = wanted.Mode is { ReplicatedJob: not null } or { GlobalJob: not null };
        return change with
        {
            Changes = [.. change.Changes, .. extra],
            Replaced = isJob ? 0 : change.Tasks,
            RunsAgain = isJob && (change.RunsAgain || extra.Any(item => item.Before is null)),
        };
    }
}
