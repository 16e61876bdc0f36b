using System.Buffers.Text;
using System.Net;
using System.Net.Sockets;
using System.Runtime.InteropServices;

namespace bench.Harness;

/// <summary>
/// Answers every POST with 200 or 202, and notes when the first and the last one arrived. It shares the processor with
/// the measured sender, so it is no web server: one thread makes two system calls for a request. Only for Linux.
/// </summary>
internal sealed partial class CheapReceiver : IDisposable
{
    private const int EventsAtOnce = 256;
    private const int StopWithinMs = 100;
    private const int Readable = 1; // EPOLLIN
    private const int Add = 1; // EPOLL_CTL_ADD
    private const int Delete = 2; // EPOLL_CTL_DEL
    private const int NoSignal = 0x4000; // MSG_NOSIGNAL

    // A struct epoll_event has the events first and 8 bytes of data last. Only x64 has no padding in between.
    private static readonly int EventInts = RuntimeInformation.ProcessArchitecture == Architecture.X64 ? 3 : 4;

    private readonly Socket _listener = new(AddressFamily.InterNetwork, SocketType.Stream, ProtocolType.Tcp);
    private readonly Dictionary<int, Connection> _connections = [];
    private readonly int _poll = EpollCreate(0);
    private readonly Thread _thread;
    private readonly Lock _lock = new();
    private Arrivals _arrivals;
    private volatile bool _isStopping;

    public CheapReceiver()
    {
        _listener.Bind(new IPEndPoint(IPAddress.Loopback, 0));
        _listener.Listen();
        Watch(_listener);
        _thread = new Thread(Run) { IsBackground = true, Name = "receiver" };
        _thread.Start();
    }

    public string Url => $"http://{_listener.LocalEndPoint}/";

    /// <summary>The requests since <see cref="Reset"/>.</summary>
    public Arrivals Arrivals
    {
        get
        {
            lock (_lock)
                return _arrivals;
        }
    }

    public TimeSpan ProcessorTime => ThreadTime.Of(Environment.ProcessId, _thread.Name!);

    /// <summary>Is called for each request, on the thread of the receiver.</summary>
    public Action? Arrived { get; init; }

    /// <summary>Whether it accepts long jobs.</summary>
    public bool Accepts { get; init; }

    private ReadOnlySpan<byte> Response => Accepts
        ? "HTTP/1.1 202 Accepted\r\nContent-Length: 2\r\n\r\n{}"u8
        : "HTTP/1.1 200 OK\r\nContent-Length: 2\r\n\r\n{}"u8;

    public void Reset()
    {
        lock (_lock)
            _arrivals = default;
    }

    public void Dispose()
    {
        _isStopping = true;
        _thread.Join();
        foreach (var connection in _connections.Values)
            connection.Socket.Dispose();
        _listener.Dispose();
        _ = Close(_poll);
    }

    private void Run()
    {
        var events = new int[EventsAtOnce * EventInts];
        var listener = (int)_listener.Handle;
        while (!_isStopping)
        {
            var ready = EpollWait(_poll, events, EventsAtOnce, StopWithinMs);
            for (var i = 1; i <= ready; i++)
            {
                var descriptor = events[(i * EventInts) - 2];
                if (descriptor == listener)
                    Accept();
                else
                    Serve(descriptor);
            }
        }
    }

    private void Accept()
    {
        var socket = _listener.Accept();
        socket.NoDelay = true;
        _connections.Add((int)socket.Handle, new Connection(socket));
        Watch(socket);
    }

    private void Watch(Socket socket)
    {
        var wanted = new int[EventInts];
        (wanted[0], wanted[^2]) = (Readable, (int)socket.Handle);
        if (EpollControl(_poll, Add, (int)socket.Handle, wanted) != 0)
            throw new IOException("The receiver cannot watch a socket.");
    }

    private void Serve(int descriptor)
    {
        var connection = _connections[descriptor];
        var room = connection.Buffer.AsSpan(connection.Filled);
        var read = (int)Receive(descriptor, room, room.Length, 0);
        if (read <= 0)
        {
            // epoll watches a socket until all its copies are closed, and a child process has a copy while it starts.
            _ = EpollControl(_poll, Delete, descriptor, []);
            _connections.Remove(descriptor);
            connection.Socket.Dispose();
            return;
        }

        connection.Filled += read;
        if (!IsWhole(connection.Buffer.AsSpan(0, connection.Filled)))
            return;
        connection.Filled = 0;
        var now = TimeProvider.System.GetUtcNow();
        Arrived?.Invoke();
        lock (_lock)
            _arrivals = new Arrivals(_arrivals.Count + 1, _arrivals.Count == 0 ? now : _arrivals.First, now);
        _ = Send(descriptor, Response, Response.Length, NoSignal);
    }

    /// <summary>Both xcron and wrk send a Content-Length, and spell it in this way.</summary>
    private static bool IsWhole(ReadOnlySpan<byte> request)
    {
        var blankLine = "\r\n\r\n"u8;
        var name = "Content-Length: "u8;
        var (end, header) = (request.IndexOf(blankLine), request.IndexOf(name));
        return end >= 0 && header >= 0 && Utf8Parser.TryParse(request[(header + name.Length)..], out int body, out _)
            && request.Length >= end + blankLine.Length + body;
    }

    [LibraryImport("libc", EntryPoint = "epoll_create1")]
    private static partial int EpollCreate(int flags);

    [LibraryImport("libc", EntryPoint = "epoll_ctl")]
    private static partial int EpollControl(int poll, int operation, int descriptor, ReadOnlySpan<int> wanted);

    [LibraryImport("libc", EntryPoint = "epoll_wait")]
    private static partial int EpollWait(int poll, Span<int> events, int maxEvents, int timeoutMs);

    [LibraryImport("libc", EntryPoint = "recv")]
    private static partial nint Receive(int descriptor, Span<byte> buffer, nint length, int flags);

    [LibraryImport("libc", EntryPoint = "send")]
    private static partial nint Send(int descriptor, ReadOnlySpan<byte> buffer, nint length, int flags);

    [LibraryImport("libc", EntryPoint = "close")]
    private static partial int Close(int descriptor);

    private sealed class Connection(Socket socket)
    {
        public Socket Socket => socket;

        public byte[] Buffer { get; } = new byte[4096];

        public int Filled { get; set; }
    }
}

/// <summary>How many requests have arrived, and when the first and the last of them did.</summary>
internal readonly record struct Arrivals(int Count, DateTimeOffset First, DateTimeOffset Last);
