using System.Globalization;
using Orchestrator.Core.Primitives.Linux;

namespace Orchestrator.NodeAgent.Runtime.Processes;

internal sealed record HostAccount(uint User, uint Group)
{
    internal string Home { get; init; } = "/";

    internal ImmutableArray<uint> Groups { get; init; } = [];
}

/// <summary>Resolves a task's user and groups from the host's passwd and group files.</summary>
internal static class HostAccounts
{
    /// <param name="user"><c>user</c> or <c>user:group</c>, by name or number; empty for the daemon's user</param>
    /// <param name="groups">supplementary groups</param>
    /// <exception cref="RuntimeException">Rejected: there is no such user or group</exception>
    internal static HostAccount Find(string user, IEnumerable<string> groups)
    {
        var parts = user.Split(':', 2);
        if (parts[0] is "" or "-")
            parts[0] = $"{LibC.geteuid()}";
        // The fields of a passwd line are name:password:uid:gid:comment:home:shell.
        var passwd = Lines("passwd").FirstOrDefault(fields => fields.Length >= 6 && Matches(fields, parts[0]));
        var uid = Number(passwd is not null ? passwd[2] : parts[0])
            ?? throw RuntimeException.Rejected($"there is no user {parts[0]} on this host");
        var group = parts.Length == 2 ? GroupOf(parts[1]) : Number(passwd?[3] ?? "0") ?? 0;
        var memberships = passwd is null ? [] : Memberships(passwd[0]);
        return new HostAccount(uid, group)
        {
            Home = passwd?[5] is { Length: > 0 } home ? home : "/",
            Groups = [.. groups.Select(GroupOf).Concat(memberships).Append(group).Distinct()],
        };
    }

    internal static string HomeOf(uint user) =>
        Lines("passwd").FirstOrDefault(fields => fields.Length >= 6 && Number(fields[2]) == user)?[5] ?? "/";

    private static uint GroupOf(string name)
    {
        var entry = Lines("group").FirstOrDefault(fields => fields.Length >= 3 && Matches(fields, name));
        return (entry is not null ? Number(entry[2]) : Number(name))
            ?? throw RuntimeException.Rejected($"there is no group {name} on this host");
    }

    private static IEnumerable<uint> Memberships(string user)
    {
        foreach (var fields in Lines("group"))
            if (fields.Length >= 4 && fields[3].Split(',').Contains(user) && Number(fields[2]) is { } id)
                yield return id;
    }

    private static bool Matches(string[] fields, string name) => fields[0] == name || fields[2] == name;

    private static IEnumerable<string[]> Lines(string file) =>
        ProcFiles.TryRead($"/etc/{file}").Split('\n').Select(line => line.Split(':'));

    private static uint? Number(string text) =>
        uint.TryParse(text, NumberStyles.None, CultureInfo.InvariantCulture, out var number) ? number : null;
}
