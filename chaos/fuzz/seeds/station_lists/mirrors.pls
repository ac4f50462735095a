[playlist]
File1=http://a.example/1
Title1=(#1 - 23/500) Jazz
File2=icy://a.example/2
Title2=(#2 - 7/500) Jazz
