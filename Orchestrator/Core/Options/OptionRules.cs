using Orchestrator.Core.Model;

namespace Orchestrator.Core.Options;

/// <summary>Applies the declarations in <see cref="ServiceOptions"/> to a whole spec.</summary>
public static class OptionRules
{
    /// <returns>the first error, or null if all options are valid</returns>
    public static string? Validate(ServiceSpec spec)
    {
        if (DataDefaults.Validate(spec) is { } problem)
            return problem;
        if (!HasOption(spec.Labels) && !HasOption(spec.Template.Container.Labels))
            return null;
        foreach (var option in ServiceOptions.All)
        {
            if (option.Validate(option.TextIn(spec)) is { } error)
                return error;
            if (option.JobsOnly && !spec.Mode.IsJob && option.IsSet(spec))
                return $"label {option.Label}: requires mode replicated-job or global-job";
        }
        return Active(spec).Select(option => option.Conflict?.Invoke(spec)).FirstOrDefault(error => error is not null);
    }

    /// <summary>Allocates nothing if no option is active.</summary>
    public static ImmutableArray<ServiceOption> Active(ServiceSpec spec)
    {
        ImmutableArray<ServiceOption> active = [];
        if (!spec.Labels.IsEmpty)
            foreach (var (label, text) in spec.Labels)
                if (ServiceOptions.Find(label) is { } option && option.IsActive(text) && !active.Contains(option))
                    active = active.Add(option);
        if (!spec.Template.Container.Labels.IsEmpty)
            foreach (var (label, text) in spec.Template.Container.Labels)
                if (ServiceOptions.Find(label) is { AllowedOnContainer: true } option
                    && !spec.Labels.ContainsKey(label) && option.IsActive(text))
                    active = active.Add(option);
        return active;
    }

    private static bool HasOption(ImmutableSortedDictionary<string, string> labels) =>
        !labels.IsEmpty && labels.Keys.Any(label => ServiceOptions.Find(label) is not null);
}
