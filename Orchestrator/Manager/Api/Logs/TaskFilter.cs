using System.Globalization;

namespace Orchestrator.Manager.Api.Logs;

/// <summary>Selects tasks by slot, task id prefix or node. Empty text selects all.</summary>
internal readonly record struct TaskFilter(string Text)
{
    public bool Selects(StateSnapshot state, ServiceTask task) =>
        Selects(task.Key, task.Slot, task.NodeId?.Value, state.Node(task.NodeId)?.Description.Hostname);

    public bool Selects(ArchiveSource source) => Selects(source.TaskId, source.Slot, source.NodeId, source.Hostname);

    /// <summary>A number always selects a slot, never an id.</summary>
    private bool Selects(string id, int slot, string? node, string? hostname) => Text.Length == 0
        || Text == slot.ToString(CultureInfo.InvariantCulture) || Text == node || Text == hostname
        || (!Text.All(char.IsAsciiDigit) && id.StartsWith(Text, StringComparison.Ordinal));
}
