using Orchestrator.Manager.Api.Common;

namespace Orchestrator.Manager.Api.Services;

/// <summary>The differences between two pods: their containers in start order, and the settings of each.</summary>
internal static class PodDifferences
{
    private const string Field = "TaskTemplate.Pod.Containers";

    public static IEnumerable<SpecChangeDto> Between(
        StateSnapshot state, TaskTemplate before, TaskTemplate after, bool showsValues)
    {
        if (Order(before) != Order(after))
            yield return new SpecChangeDto { Field = Field, Before = Order(before), After = Order(after) };
        foreach (var podContainer in after.PodContainers())
        {
            var old = before.PodContainer(podContainer.Name);
            foreach (var change in SpecDifferences.Between(state, AsSpec(old), AsSpec(podContainer), showsValues))
            {
                var field = change.Field.StartsWith("Labels.", StringComparison.Ordinal)
                    ? $"Options{change.Field["Labels".Length..]}"
                    : change.Field["TaskTemplate.".Length..];
                var setting = field.StartsWith("ContainerSpec.", StringComparison.Ordinal)
                    ? field["ContainerSpec.".Length..]
                    : field;
                yield return change with
                {
                    Field = $"{Field}[{podContainer.Name}].{field}",
                    Subject = $"container {podContainer.Name}: {change.Subject ?? setting}",
                };
            }
        }
    }

    private static string? Order(TaskTemplate template) => template.Pod is null ? null : string.Join(
        ", ", template.Pod.Containers.Select(item => $"{item.Name} ({Wire.Name(item.Kind)})"));

    /// <param name="source">null for a container that is added, so that all its settings are listed</param>
    private static ServiceSpec AsSpec(PodContainer? source) => new()
    {
        Name = "",
        Labels = source?.Options ?? StringMap.Empty,
        Template = new() { Container = source?.Container ?? new() { Image = "" }, Resources = source?.Resources },
    };
}
