using Orchestrator.Core.Access;

namespace Orchestrator.Manager.Api.Stacks;

/// <summary>Adds a client's statements to a new stack revision: its login name, and the Git commit.</summary>
internal static class RevisionOrigin
{
    private const int MaxLoginLength = 64;

    public static StackRevision WithOrigin(
        this StackRevision revision, ManagerContext manager, string? login, GitCommit? commit)
    {
        // All users of a host's socket are the same caller.
        var isUserKnown = manager.State.Access is not null && manager.Caller.Name != Caller.Local.Name;
        return revision with { ClientLogin = isUserKnown ? "" : Shorten(login, MaxLoginLength), Commit = commit };
    }

    public static GitCommit? FromDto(GitCommitDto? dto)
    {
        if (dto is null)
            return null;
        if (dto.Id is not { Length: 40 or 64 } || !dto.Id.All(char.IsAsciiHexDigitLower))
            throw ApiException.Bad("Commit.Id: expected a full Git commit ID of 40 or 64 hexadecimal digits");
        return new() { Id = dto.Id, Subject = Shorten(dto.Subject, GitCommitDto.MaxSubject), IsDirty = dto.Dirty };
    }

    public static GitCommitDto? ToDto(GitCommit? commit) =>
        commit is null ? null : new() { Id = commit.Id, Subject = commit.Subject, Dirty = commit.IsDirty };

    private static string Shorten(string? text, int length) =>
        string.Concat((text ?? "").EnumerateRunes().Take(length));
}
