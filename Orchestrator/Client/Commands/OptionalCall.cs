namespace Orchestrator.Client.Commands;

/// <summary>An API call with an expected error, such as a missing object, route or permission.</summary>
internal static class OptionalCall
{
    /// <returns>null after an expected error</returns>
    public static async Task<T?> TryAsync<T>(Func<Task<T>> call, Func<CliException, bool> isExpected)
        where T : class
    {
        try
        {
            return await call();
        }
        catch (CliException e) when (isExpected(e))
        {
            return null;
        }
    }
}
