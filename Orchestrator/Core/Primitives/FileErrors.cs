namespace Orchestrator.Core.Primitives;

/// <summary>Runs file operations that may fail with an I/O error or for lack of permission.</summary>
public static class FileErrors
{
    public static T OrElse<T>(Func<T> operation, T fallback)
    {
        try
        {
            return operation();
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            return fallback;
        }
    }

    /// <returns>whether the operation succeeded</returns>
    public static bool Try(Action operation) => OrElse(
        () =>
        {
            operation();
            return true;
        },
        fallback: false);
}
