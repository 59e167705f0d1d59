namespace Orchestrator.Client.Commands.Stacks;

/// <summary>A read of local files whose failure is not an error.</summary>
internal static class OptionalRead
{
    public static T Try<T>(Func<T> read, T ifUnreadable)
    {
        try
        {
            return read();
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            return ifUnreadable;
        }
    }
}
