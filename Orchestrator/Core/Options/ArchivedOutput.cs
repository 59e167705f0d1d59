using Orchestrator.Core.Model;
using Orchestrator.Core.Names;

namespace Orchestrator.Core.Options;

/// <summary>Whether, and with which others, the log archive keeps the output of a service's tasks.</summary>
public static class ArchivedOutput
{
    public static bool IsKept(IReadOnlyDictionary<string, string> labels, TaskTemplate template) =>
        ServiceOptions.ArchivesLogs.Read(labels) && template.LogDriver?.Name != "none";

    /// <param name="ns">as stored</param>
    public static ArchiveGroup GroupOf(string ns, string service, IReadOnlyDictionary<string, string> labels) => new()
    {
        Kind = ArchiveKind.Output, Namespace = ns, Name = service,
        Stack = labels.GetValueOrDefault(StackLabels.Namespace, ""),
    };
}
