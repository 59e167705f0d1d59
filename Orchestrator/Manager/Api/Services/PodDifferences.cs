using Orchestrator.Contracts;
using Orchestrator.Control.Store;
using Orchestrator.Manager.Api.Services.Specs;

namespace Orchestrator.Manager.Api.Services;

/// <summary>The differences between two pods: their containers in start order, and the settings of each.</summary>
internal static class PodDifferences
{
    private const string Field = "TaskTemplate.Pod.Containers";

    public static IEnumerable<SpecChangeDto> Between(StateSnapshot state, TaskTemplate before, TaskTemplate after)
    {
        if (Order(before) != Order(after))
            yield return new SpecChangeDto { Field = Field, Before = Order(before), After = Order(after) };
        foreach (var member in after.PodContainers())
        {
            var old = before.PodContainer(member.Name);
            foreach (var change in SpecDifferences.Between(state, AsSpec(old), AsSpec(member)))
            {
                var field = change.Field.StartsWith("Labels.", StringComparison.Ordinal)
                    ? $"Options{change.Field["Labels".Length..]}"
                    : change.Field["TaskTemplate.".Length..];
                var setting = field.StartsWith("ContainerSpec.", StringComparison.Ordinal)
                    ? field["ContainerSpec.".Length..]
                    : field;
                yield return change with
                {
                    Field = $"{Field}[{member.Name}].{field}",
                    Subject = $"container {member.Name}: {change.Subject ?? setting}",
                };
            }
        }
    }

    private static string? Order(TaskTemplate template) => template.Pod is null ? null : string.Join(
        ", ", template.Pod.Containers.Select(member => $"{member.Name} ({PodMapper.KindName(member.Kind)})"));

    /// <param name="member">null for a container that is added, so that all its settings are listed</param>
    private static ServiceSpec AsSpec(PodContainer? member) => new()
    {
        Name = "",
        Labels = member?.Options ?? StringMap.Empty,
        Template = new() { Container = member?.Container ?? new() { Image = "" }, Resources = member?.Resources },
    };
}
