using Orchestrator.Core.Access;

namespace Orchestrator.Manager.Api.Stacks;

/// <summary>The origin of a new revision: its author, and the login name and Git commit that a client states.</summary>
internal static class RevisionOrigin
{
    private const int MaxLoginLength = 64;

    /// <returns>empty in a cluster without users, except for a web UI token</returns>
    public static string AuthorIn(this Caller caller, StateSnapshot state) =>
        caller.TokenAuthor ?? (state.Access is null ? "" : caller.Name);

    public static StackRevision WithOrigin(
        this StackRevision revision, ManagerContext manager, string? login, GitCommit? commit) =>
        revision with { ClientLogin = IsUserKnown(manager) ? "" : Shorten(login, MaxLoginLength), Commit = commit };

    /// <inheritdoc cref="WebUiToken.Creator"/>
    public static string CreatorOfToken(ManagerContext manager, string? login)
    {
        if (IsUserKnown(manager))
            return manager.Caller.Name;
        return string.IsNullOrEmpty(login) ? "" : $"login {SanitizedText.Of(Shorten(login, MaxLoginLength))}";
    }

    /// <summary>All users of a host's socket are the same caller.</summary>
    private static bool IsUserKnown(ManagerContext manager) =>
        manager.State.Access is not null && manager.Caller.Name != Caller.Local.Name;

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
