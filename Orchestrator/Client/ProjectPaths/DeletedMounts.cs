using System.Text;

namespace Orchestrator.Client.ProjectPaths;

/// <summary>Warns of bind mounts whose source was deleted and created again, as by a Git checkout. The container still
/// sees the deleted file or folder. Only <c>/proc/PID/mountinfo</c> on this host reveals that.</summary>
internal static class DeletedMounts
{
    private const string Suffix = "//deleted";

    public static void Warn(
        Invocation cli, IEnumerable<ServiceSpecDto> unchanged, IReadOnlyDictionary<string, string> paths)
    {
        var mounts = (
            from spec in unchanged
            from mount in spec.Mounts()
            where paths.ContainsKey(mount.Source ?? "")
            select new { spec.Name, Source = mount.Source!.TrimEnd('/'), Target = mount.Target?.TrimEnd('/') })
            .ToList();
        if (mounts.Count == 0)
            return;
        // The fourth field is the source within its file system, and the fifth is the mount point.
        var deleted = (cli.Context.ListFolder("/proc") ?? []).Where(name => name.All(char.IsAsciiDigit))
            .SelectMany(process => LinesOf(cli, process)).Select(line => line.Split(' '))
            .Where(fields => fields.Length > 4 && fields[3].EndsWith(Suffix, StringComparison.Ordinal))
            .ToLookup(fields => Unescape(fields[4]), fields => Unescape(fields[3][..^Suffix.Length]));
        foreach (var mount in mounts)
            if (deleted[mount.Target ?? ""].Any(root => mount.Source.EndsWith(root, StringComparison.Ordinal)))
                cli.Error.WriteLine($"Warning: {mount.Source} was deleted or replaced, and a task on this host still "
                    + $"mounts the old one. To mount it again: swarmnet service update --force {mount.Name}");
    }

    private static string[] LinesOf(Invocation cli, string process)
    {
        // The file is unreadable if the process has ended, or is hidden.
        var content = FileErrors.OrElse(() => cli.Context.ReadFile($"/proc/{process}/mountinfo"), fallback: []);
        var table = Encoding.UTF8.GetString(content);
        return table.Contains(Suffix, StringComparison.Ordinal) ? table.Split('\n') : [];
    }

    private static string Unescape(string path) => path.Replace(@"\040", " ", StringComparison.Ordinal);
}
