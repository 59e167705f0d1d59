using System.CommandLine;
using System.Globalization;
using Orchestrator.Client.Commands.Services;
using Orchestrator.Client.Rendering;

namespace Orchestrator.Client.Commands.Tasks;

/// <summary>A line of a task table, such as that of <c>service ps</c>.</summary>
/// <param name="Previous">a newer task has replaced this one in its slot</param>
internal sealed record TaskRow(TaskDto Task, string Service, string Node, bool Previous)
{
    /// <summary><c>web.3</c>, or <c>web.NODEID</c> for a service that runs on each node.</summary>
    public string Name => $"{Service}.{TextFormat.Slot(Task) ?? Task.NodeId}";
}

internal static class TaskRows
{
    private const int HistoryErrorLength = 60;

    private static readonly string[] Shown =
        ["ID", "Name", "Image", "Node", "DesiredState", "CurrentState", "Error", "Ports"];

    public static Option[] Flags(string filterKeys, string quietHelp) =>
        [Flag.Filter(filterKeys), Flag.Format(), Flag.NoResolve(), Flag.NoTrunc(), Flag.Quiet(quietHelp)];

    public static void Write(Invocation cli, IReadOnlyList<TaskRow> rows)
    {
        var inFull = cli.IsOn("--no-trunc");
        var isTable = !cli.IsOn("--quiet") && cli.Text("--format") is null or "" or "table";
        string[] shown = rows.Any(row => row.Task.Status.Containers is not null) ? [.. Shown, "Containers"] : Shown;
        if (rows.Any(row => row.Task.Status.Primary is not null))
            shown = [.. shown, "Role"];
        new ListView<TaskRow>(Columns(cli.Now, inFull, isTable), shown)
            .Write(cli, rows, row => TextFormat.Id(row.Task.Id, inFull));
        if (!isTable)
            return;
        cli.Out.Flush();
        foreach (var group in rows.Where(row => !row.Previous && row.Task.Status.Notice is not null)
            .GroupBy(row => row.Task.Status.Notice))
            cli.Error.WriteLine($"Note: {group.First().Name}"
                + $"{(group.Count() > 1 ? $" and {group.Count() - 1} more" : "")}: {group.Key}");
    }

    private static Column<TaskRow>[] Columns(DateTimeOffset now, bool inFull, bool indentHistory) =>
    [
        new("ID", "ID", row => TextFormat.Id(row.Task.Id, inFull)),
        new("Name", "NAME", row => indentHistory && row.Previous ? @" \_ " + row.Name : row.Name),
        new("Image", "IMAGE", row => TextFormat.Image(row.Task.Spec.ContainerSpec?.Image, inFull)),
        new("Node", "NODE", row => row.Node),
        new("DesiredState", "DESIRED STATE", row => TextFormat.Capitalize(row.Task.DesiredState)),
        new("CurrentState", "CURRENT STATE", row => CurrentState(row.Task.Status, now)),
        new("Error", "ERROR", row => Error(row, inFull)),
        new("Ports", "PORTS", row => PortFormat.OfTask(row.Task.Status.PortStatus.Ports)),
        new("Addresses", "ADDRESSES", row => string.Join(", ", (row.Task.NetworksAttachments ?? []).Select(
            network => $"{string.Join(' ', network.Addresses ?? [])} on {network.Network.Spec.Name}"))),
        new("Service", "SERVICE", row => row.Service),
        new("Slot", "SLOT", row => TextFormat.Slot(row.Task) ?? "0"),
        new("Age", "AGE", row => Ages.Describe(now - row.Task.CreatedAt)),
        new("CreatedAt", "CREATED AT", row =>
            row.Task.CreatedAt.UtcDateTime.ToString("O", CultureInfo.InvariantCulture)),
        new("Message", "MESSAGE", row => row.Task.Status.Message ?? ""),
        new("Notice", "NOTICE", row => row.Task.Status.Notice ?? ""),
        new(
            "ContainerID",
            "CONTAINER ID",
            row => TextFormat.Id(row.Task.Status.ContainerStatus?.ContainerId ?? "", inFull)),
        new("Containers", "CONTAINERS", row => string.Join(", ", (row.Task.Status.Containers ?? []).Select(Describe))),
        new("Role", "ROLE", row => row.Task.Status.Primary == true ? "primary" : ""),
        new("CreatedTime", row => JsonText.Time(row.Task.CreatedAt)),
        new("CurrentStateTime", row => JsonText.Time(row.Task.Status.Timestamp)),
    ];

    /// <summary><c>log running (2 restarts)</c>, <c>migrate exited 0</c>.</summary>
    private static string Describe(PodContainerStatusDto container) => container switch
    {
        { State: "running", Ready: false, Kind: PodContainerDto.Sidecar } => $"{container.Name} not ready",
        { State: "exited", ExitCode: { } code } => $"{container.Name} exited {code}",
        _ => $"{container.Name} {container.State}",
    } + container.Restarts switch { 0 => "", 1 => " (1 restart)", var count => $" ({count} restarts)" };

    private static string CurrentState(TaskStatusDto status, DateTimeOffset now) =>
        $"{TextFormat.Capitalize(status.State)} {Ages.Ago(status.Timestamp, now)}".TrimEnd();

    private static string Error(TaskRow row, bool inFull) => row.Task.Status.Err is { Length: > 0 } error
        ? $"\"{(row.Previous && !inFull ? TextFormat.Truncate(error, HistoryErrorLength) : error)}\""
        : "";
}
