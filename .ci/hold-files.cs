// Reads files as a viewer or a copy tool on Windows does, which does not share their deletion. It prints "held", and
// keeps them open until its standard input ends. WindowsTests runs it under Wine.
var files = args.Where(File.Exists)
    .Select(path => new FileStream(path, FileMode.Open, FileAccess.Read, FileShare.ReadWrite)).ToList();
Console.WriteLine("held");
Console.ReadLine();
files.ForEach(file => file.Dispose());
