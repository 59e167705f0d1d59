using Orchestrator.Control.Jobs;
using Orchestrator.Control.Scheduling.Affinities;
using Orchestrator.Core.Options;
using Orchestrator.Core.Scheduling;
using Orchestrator.Manager.Api.Common;

namespace Orchestrator.Manager.Api.Services.Specs;

/// <summary>Rejects a spec that could never run, before it is stored.</summary>
internal static class SpecValidator
{
    /// <param name="before">the stored spec; its values must not block updates. Older records may have invalid
    /// labels and placement keys</param>
    public static void Check(ServiceSpec spec, ServiceSpec? before = null)
    {
        var stored = before is null ? [] : Expressions(before);
        Name(spec.Name);
        TaskCount("Mode.Replicated.Replicas", spec.Mode.Replicas);
        TaskCount("Mode.ReplicatedJob.TotalCompletions", spec.Mode.TotalCompletions);
        TextChecks.Labels("Labels", spec.Labels, before?.Labels);
        CommandValues.RejectHidden(spec.Labels, before?.Labels);
        Policy("UpdateConfig", spec.Update);
        Policy("RollbackConfig", spec.Rollback);
        if (spec.Rollback?.FailureAction == FailureAction.Rollback)
            throw ApiException.Bad(
                "RollbackConfig.FailureAction: a rollback cannot be rolled back; use pause or continue");
        if (spec.Endpoint is { } endpoint)
            EndpointValidator.Check(endpoint);
        ContainerValidator.Check(spec.Template.Container, before?.Template.Container);
        ResourceValidator.Check(spec.Template.Resources);
        Placement(spec.Template.Placement, stored);
        ValidateExpressions(spec, stored);
        if (OptionRules.Validate(spec) is { } problem)
            throw ApiException.Bad(problem);
        PodValidator.Check(spec, before);
        ScratchValidator.RequireSameOptions(spec.Template);
        DriverOptions.RejectHidden(spec.Template);
        DependencyValidator.Check(spec);
        AttachmentValidator.Check(spec.Template.Networks);
        if (!JobSchedule.TryParse(spec, out _, out var schedule) && schedule.Length > 0)
            throw ApiException.Bad(schedule);
        if (spec.Template.LogDriver is { } driver)
        {
            TextChecks.NoNul("TaskTemplate.LogDriver.Name", driver.Name);
            TextChecks.Labels("TaskTemplate.LogDriver.Options", driver.Options);
        }
    }

    public static void Name(string name)
    {
        if (!TextChecks.IsName(name, Limits.NameLength, punctuation: "-_"))
            throw ApiException.Bad($"name must be valid as a DNS name component: letters, digits, - and _, at most "
                + $"{Limits.NameLength} characters, a letter or digit at both ends");
    }

    private static void TaskCount(string field, ulong tasks)
    {
        if (tasks > Limits.Replicas)
            throw ApiException.Bad($"{field}: {tasks} is more than the limit of {Limits.Replicas} tasks");
    }

    private static void Policy(string field, UpdatePolicy? policy)
    {
        if (policy is { MaxFailureRatio: < 0 or > 1 })
            throw ApiException.Bad($"{field}.MaxFailureRatio: must be a fraction of tasks from 0 to 1");
    }

    private static HashSet<string> Expressions(ServiceSpec spec) =>
    [
        .. spec.Template.Placement?.Constraints ?? [], .. spec.Template.Placement?.Spread ?? [],
        .. PlacementLabels.ConstraintsOf(spec), .. PlacementLabels.AffinitiesOf(spec),
    ];

    private static void Placement(Placement? placement, HashSet<string> stored)
    {
        if (placement is null)
            return;
        if (placement.Constraints.Length > Limits.Constraints)
            throw ApiException.Bad($"TaskTemplate.Placement.Constraints: more than the limit of {Limits.Constraints}");
        TextChecks.NoNul("TaskTemplate.Placement.Constraints", placement.Constraints);
        Constraints(placement.Constraints, stored);
        foreach (var key in placement.Spread)
        {
            CheckKey(key, key, stored);
            if (!ExpressionParser.IsKey(key.Trim()) || NodeAttribute.Find(key.Trim()) is null)
                throw ApiException.Bad($"TaskTemplate.Placement.Preferences: cannot spread over '{key}'; use "
                    + "node.labels.NAME, engine.labels.NAME, or another constraint key");
        }
    }

    private static void Constraints(ImmutableArray<string> texts, HashSet<string> stored)
    {
        foreach (var text in texts)
        {
            if (!Constraint.TryParse(text, out var constraint, out var problem))
                throw ApiException.Bad(problem);
            CheckKey(text, constraint.Expression.Key, stored);
        }
    }

    /// <summary>
    /// Rejects * and $ in a key: no node has such a key, so every != would match. Wildcards belong in the value, and a
    /// dollar sign comes from an unexpanded variable.
    /// </summary>
    private static void CheckKey(string text, string key, HashSet<string> stored)
    {
        if (!stored.Contains(text) && key.AsSpan().IndexOfAny('*', '$') >= 0)
            throw ApiException.Bad($"'{text}': the key '{key}' must be a plain name, without * and $; only values may "
                + "be patterns, as in node.labels.zone==eu-*");
    }

    public static void ValidateExpressions(ServiceSpec spec, HashSet<string> stored)
    {
        if (!PlacementLabels.HasAffinities(spec) && !PlacementLabels.HasConstraints(spec))
            return;
        if (PlacementLabels.Malformed(spec).FirstOrDefault() is { } label)
            throw ApiException.Bad($"label {label}: expected a JSON array of strings, such as [\"service==cache\"]");
        var (affinities, constraints) = (PlacementLabels.AffinitiesOf(spec), PlacementLabels.ConstraintsOf(spec));
        if (affinities.Length > Limits.Constraints || constraints.Length > Limits.Constraints)
            throw ApiException.Bad($"labels and environment: more than the limit of {Limits.Constraints} affinities or "
                + "constraints");
        Constraints(constraints, stored);
        foreach (var text in affinities)
        {
            if (!Affinity.TryParse(text, out var affinity, out var problem))
                throw ApiException.Bad(problem);
            CheckKey(text, affinity.Label, stored);
            CheckKey(text, affinity.Topology?.Key ?? "", stored);
        }
    }
}
