using MessagePack;

namespace Orchestrator.Core.Serialization;

/// <summary>
/// Reading of arrays whose lengths nobody vouches for: the package takes a count from 2^31 on for a negative one.
/// </summary>
internal static class GuardedReading
{
    /// <summary>Goes one level down, so that nested input cannot exhaust the stack.</summary>
    /// <returns>how many values follow; never more than bytes are left</returns>
    public static int EnterArray(this ref MessagePackReader reader, MessagePackSerializerOptions options)
    {
        options.Security.DepthStep(ref reader);
        return Believable(reader.ReadArrayHeader());
    }

    /// <returns>how many pairs of key and value follow; never more than bytes are left for</returns>
    public static int EnterMap(this ref MessagePackReader reader, MessagePackSerializerOptions options)
    {
        options.Security.DepthStep(ref reader);
        return Believable(reader.ReadMapHeader());
    }

    /// <summary>Passes over the values that nobody asked for.</summary>
    /// <param name="count">of all values in the array</param>
    /// <param name="known">of those that were read, if they were there</param>
    public static void LeaveArray(this ref MessagePackReader reader, int count, int known)
    {
        for (; known < count; known++)
            reader.SkipValue();
        reader.Depth--;
    }

    /// <summary>Passes over one value of any kind, whatever is in it, without recursion.</summary>
    public static void SkipValue(this ref MessagePackReader reader)
    {
        for (var pending = 1L; pending > 0; pending--)
        {
            switch (reader.NextMessagePackType)
            {
                case MessagePackType.Array:
                    pending += Believable(reader.ReadArrayHeader());
                    break;
                case MessagePackType.Map:
                    pending += 2L * Believable(reader.ReadMapHeader());
                    break;
                default:
                    reader.Skip();
                    break;
            }
        }
    }

    private static int Believable(int count) => count >= 0 ? count : throw new EndOfStreamException();
}
