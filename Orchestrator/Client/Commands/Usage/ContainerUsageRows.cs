using Orchestrator.Core.Names;

namespace Orchestrator.Client.Commands.Usage;

internal static class ContainerUsageRows
{
    /// <summary>The usage with one entry for each container, named like <c>web.1/log</c>.</summary>
    /// <param name="only">a container name; null for all</param>
    public static UsageDto Of(UsageDto usage, string? only)
    {
        var all = usage.Tasks
            .SelectMany(task => task.Containers ?? [MainContainer(task)], (task, container) => (task, container))
            .ToList();
        if (only is not null && all.Count > 0 && all.TrueForAll(row => row.container.Name != only))
            throw new CliException(
                ExitCode.NotFound, $"no running task has a container {only}", null,
                $"Use one of: {string.Join(", ", all.Select(row => row.container.Name).Distinct())}");
        return usage with
        {
            Tasks =
            [
                .. all.Where(row => only is null || row.container.Name == only).Select(row => row.task with
                {
                    Id = $"{row.task.Id}/{row.container.Name}", Name = $"{row.task.Name}/{row.container.Name}",
                    Reserved = row.container.Reserved, Limit = row.container.Limit, Use = row.container.Use,
                }),
            ],
        };
    }

    private static ContainerUsageDto MainContainer(TaskUsageDto task) =>
        new() { Name = PodNames.Main, Reserved = task.Reserved, Limit = task.Limit, Use = task.Use };
}
