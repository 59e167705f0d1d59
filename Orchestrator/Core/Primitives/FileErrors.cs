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

    public static bool Try(Action operation, Action<Exception>? onError = null)
    {
        try
        {
            operation();
            return true;
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            onError?.Invoke(e);
            return false;
        }
    }

    /// <param name="failure">turns the file error into the exception to throw</param>
    public static T OrThrow<T>(Func<T> operation, Func<Exception, Exception> failure)
    {
        try
        {
            return operation();
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            throw failure(e);
        }
    }

    /// <inheritdoc cref="OrThrow{T}"/>
    public static void OrThrow(Action operation, Func<Exception, Exception> failure) => OrThrow(() =>
    {
        operation();
        return true;
    }, failure);
}
