using System.Runtime.CompilerServices;

namespace Orchestrator.Manager.Api.Common;

internal static class OrderedMerge
{
    /// <summary>Merges two finite sequences that are ordered by time, however long either takes.</summary>
    /// <param name="older">comes first at equal times</param>
    public static async IAsyncEnumerable<T> ReadAsync<T>(
        IAsyncEnumerable<T> older, IAsyncEnumerable<T> newer, Func<T, DateTimeOffset> timeOf,
        [EnumeratorCancellation] CancellationToken ct)
    {
        await using var rest = newer.GetAsyncEnumerator(ct);
        var hasNext = await rest.MoveNextAsync();
        await foreach (var item in older.WithCancellation(ct))
        {
            for (; hasNext && timeOf(rest.Current) < timeOf(item); hasNext = await rest.MoveNextAsync())
                yield return rest.Current;
            yield return item;
        }
        for (; hasNext; hasNext = await rest.MoveNextAsync())
            yield return rest.Current;
    }
}
