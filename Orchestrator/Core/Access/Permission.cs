namespace Orchestrator.Core.Access;

/// <summary>A verb on a kind of resource. Every route declares exactly one permission.</summary>
/// <param name="Kind">singular, in lower case: <c>service</c>, <c>join-token</c></param>
public sealed record Permission(Verb Verb, string Kind)
{
    public static IEnumerable<Permission> Each(Verb verb, params string[] kinds) =>
        kinds.Select(kind => new Permission(verb, kind));

    public override string ToString() => $"{Verb.ToString().ToLowerInvariant()} {Kind}";
}

public enum Verb
{
    Read,
    Create,
    Update,
    Delete,

    /// <summary>Evaluate a change without applying it.</summary>
    Plan,

    Rollback,

    Prune,

    /// <summary>Create, update or exec into a service that has some kind of access to its host.</summary>
    Use,
}
