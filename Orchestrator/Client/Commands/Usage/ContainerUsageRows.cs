using Orchestrator.Core.Names;

namespace Orchestrator.Client.Commands.Usage;

internal static class ContainerUsageRows
{
    /// <summary>The usage with one entry for each container, named like <c>web.1/log</c>.</summary>
    /// <param name="only">a container name; null for all</param>
    public static UsageDto Of(UsageDto usage, string? only)
    {
        var all = usage.Tasks.SelectMany(task => task.Containers ?? [Only(task)], (task, one) => (task, one)).ToList();
        if (only is not null && all.Count > 0 && all.TrueForAll(row => row.one.Name != only))
            throw new CliException(
                ExitCode.NotFound, $"no running task has a container {only}", null,
                $"Use one of: {string.Join(", ", all.Select(row => row.one.Name).Distinct())}");
        return usage with
        {
            Tasks =
            [
                .. all.Where(row => only is null || row.one.Name == only).Select(row => row.task with
                {
                    Id = $"{row.task.Id}/{row.one.Name}", Name = $"{row.task.Name}/{row.one.Name}",
                    Reserved = row.one.Reserved, Limit = row.one.Limit, Use = row.one.Use,
                }),
            ],
        };
    }

    private static ContainerUsageDto Only(TaskUsageDto task) =>
        new() { Name = PodNames.Main, Reserved = task.Reserved, Limit = task.Limit, Use = task.Use };
}
