namespace Orchestrator.Core.Model;

/// <summary>One request in a node's audit log. Omits body, query and error text, which could quote secrets.</summary>
[MessagePackObject]
public sealed record AuditEntry
{
    public const string Ok = "ok";
    public const string Failed = "failed";
    public const string Denied = "denied";

    /// <summary>An interactive session, or a backup, restore or move of a volume, began.</summary>
    public const string Started = "started";

    /// <summary>The client left before the response. The change may have been applied.</summary>
    public const string Aborted = "aborted";

    /// <summary>A placeholder for entries that were not recorded; the target has their number.</summary>
    public const string Dropped = "dropped";

    [Key(0)] public DateTimeOffset Time { get; init; }

    [Key(1)] public string User { get; init; } = "";

    [Key(2)] public string From { get; init; } = "";

    /// <summary>Empty for actions on the whole cluster or a host.</summary>
    [Key(3)] public string Namespace { get; init; } = "";

    [Key(4)] public string Action { get; init; } = "";

    [Key(5)] public string Target { get; init; } = "";

    [Key(6)] public string Request { get; init; } = "";

    [Key(7)] public string Result { get; init; } = "";

    [Key(8)] public int Status { get; init; }
}

/// <summary>The agent sends the newest matching <see cref="AuditEntry"/> frames. Empty fields match all.</summary>
[MessagePackObject]
public sealed record AuditStreamRequest : StreamRequest
{
    public const int MaxLimit = 100_000;

    [Key(0)] public int Limit { get; init; } = 100;

    [Key(1)] public DateTimeOffset? Since { get; init; }

    [Key(2)] public DateTimeOffset? Until { get; init; }

    [Key(3)] public string User { get; init; } = "";

    [Key(4)] public string Namespace { get; init; } = "";

    [Key(5)] public string Result { get; init; } = "";

    /// <summary>Part of the action, target, request or client address, or words of the first two; any case.</summary>
    [Key(6)] public string Text { get; init; } = "";

    public bool Matches(AuditEntry entry) => !(entry.Time < Since) && !(entry.Time > Until)
        && Is(User, entry.User) && Is(Namespace, entry.Namespace) && Is(Result, entry.Result)
        && (Mentions(entry.Action) || Mentions(entry.Target) || Mentions(entry.Request) || Mentions(entry.From)
            || HasAllWords(entry));

    private static bool Is(string wanted, string value) =>
        wanted.Length == 0 || wanted.Equals(value, StringComparison.OrdinalIgnoreCase);

    private bool Mentions(string value) => value.Contains(Text, StringComparison.OrdinalIgnoreCase);

    private bool HasAllWords(AuditEntry entry)
    {
        foreach (var word in Text.AsSpan().Split(' '))
            if (!HasWord(entry, Text.AsSpan(word)))
                return false;
        return true;
    }

    /// <summary>Commands and buttons say "rm" and "remove" for the permission "delete".</summary>
    private static bool HasWord(AuditEntry entry, ReadOnlySpan<char> word)
    {
        const StringComparison AnyCase = StringComparison.OrdinalIgnoreCase;
        var isRemoval = word.Equals("remove", AnyCase) || word.Equals("rm", AnyCase);
        return (isRemoval && entry.Action.StartsWith("delete ", StringComparison.Ordinal))
            || entry.Action.AsSpan().Contains(word, AnyCase) || entry.Target.AsSpan().Contains(word, AnyCase);
    }
}
