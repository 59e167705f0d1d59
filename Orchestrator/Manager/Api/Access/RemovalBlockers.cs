using System.Globalization;
using Orchestrator.Manager.Api.Audit;

namespace Orchestrator.Manager.Api.Access;

/// <summary>Finds the objects that still use a role or namespace, in the store's secondary index.</summary>
internal static class RemovalBlockers
{
    private const int MaxNamed = 5;

    /// <param name="prefix">the prefix of the index keys, each of which continues with <c>TABLE/KEY</c></param>
    /// <exception cref="ApiException">the subject is in use; the message names the first objects</exception>
    public static void RequireNone(StateSnapshot state, string prefix, string subject)
    {
        string[] names = [.. state.IndexEntries.StartingWith(prefix).Take(MaxNamed + 1).Select(entry =>
        {
            var kind = StoredKinds.ByTable[
                int.Parse(entry.Key[prefix.Length..].Split('/')[0], CultureInfo.InvariantCulture)];
            return $"{kind.Name} {AuditNames.NameOf(kind.Find(state, entry.Value)) ?? entry.Value}";
        })];
        if (names.Length > 0)
            throw ApiException.Conflict(
                $"{subject} is in use by {string.Join(", ", names.Take(MaxNamed))}"
                + $"{(names.Length > MaxNamed ? " and more" : "")}: remove or change them first", ErrorCodes.InUse);
    }
}
