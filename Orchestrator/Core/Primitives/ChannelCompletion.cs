using System.Threading.Channels;

namespace Orchestrator.Core.Primitives;

public static class ChannelCompletion
{
    /// <summary>Completes the channel when its producer ends, and passes any exception to the reader.</summary>
    public static async Task CompleteAfterAsync<T>(this ChannelWriter<T> writer, Task work)
    {
        await work.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        writer.TryComplete(work.Exception?.InnerException);
    }
}
