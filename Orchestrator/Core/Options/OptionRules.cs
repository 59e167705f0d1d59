using Orchestrator.Core.Model;

namespace Orchestrator.Core.Options;

/// <summary>Applies the declarations in <see cref="ServiceOptions"/> to a whole spec.</summary>
public static class OptionRules
{
    /// <summary>The capabilities that an agent of this version reports because it implements every option.</summary>
    public static AgentCapabilities SupportedCapabilities => ServiceOptions.All.Aggregate(
        AgentCapabilities.None, (all, option) => all | option.RequiredCapability | option.RequiredNetworkCapability);

    /// <returns>the first error, or null if all options are valid</returns>
    public static string? Validate(ServiceSpec spec)
    {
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

    /// <param name="revision">the task's revision, which supplies the options that replace tasks</param>
    /// <param name="current">the service's current spec, which supplies all other options</param>
    public static AgentCapabilities RequiredCapabilities(ServiceSpec revision, ServiceSpec current)
    {
        var required = AgentCapabilities.None;
        foreach (var option in Active(revision))
            required |= option.ReplacesTasks ? option.RequiredCapability : AgentCapabilities.None;
        foreach (var option in Active(current))
            required |= option.ReplacesTasks ? AgentCapabilities.None : option.RequiredCapability;
        foreach (var container in revision.Template.PodContainers())
            foreach (var option in Active(revision.ViewOf(container)))
                required |= container.Options.ContainsKey(option.Label)
                    ? option.RequiredCapability : AgentCapabilities.None;
        return required;
    }

    /// <summary>The label of an option that requires one of these flags, or null. Active ones come first.</summary>
    public static string? LabelRequiring(AgentCapabilities capabilities, ServiceSpec spec)
    {
        if (capabilities != AgentCapabilities.None)
            foreach (var option in Active(spec).Concat(ServiceOptions.All))
                if ((option.RequiredCapability & capabilities) != 0)
                    return option.Label;
        return null;
    }

    private static bool HasOption(ImmutableSortedDictionary<string, string> labels) =>
        !labels.IsEmpty && labels.Keys.Any(label => ServiceOptions.Find(label) is not null);
}
